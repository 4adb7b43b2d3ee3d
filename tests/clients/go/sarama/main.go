// Tests the cluster with Sarama.
package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"

	. "kafka-playground/clients/steps"
)

var (
	brokers = Brokers()
	admin   = Get(sarama.NewClusterAdmin(brokers, config()))
)

func config() *sarama.Config {
	config := sarama.NewConfig()
	config.ClientID = "sarama"
	config.Version = sarama.MaxVersion
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	config.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	return config
}

// exactlyOnce returns the configuration for an idempotent producer.
func exactlyOnce() *sarama.Config {
	config := config()
	config.Producer.Idempotent = true
	config.Net.MaxOpenRequests = 1
	return config
}

func newTopic() string {
	topic := NewName("sarama")
	Must(admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 3, ReplicationFactor: -1}, false))
	Eventually("3 partitions", func() bool { return partitionCount(topic) == 3 })
	return topic
}

func partitionCount(topic string) int {
	return len(Get(admin.DescribeTopics([]string{topic}))[0].Partitions)
}

func copies(topic string) (messages []*sarama.ProducerMessage) {
	for _, record := range Records {
		headers := []sarama.RecordHeader{{Key: []byte("from"), Value: []byte("sarama")}}
		key, value := sarama.StringEncoder(record.Key), sarama.StringEncoder(record.Value)
		messages = append(messages, &sarama.ProducerMessage{Topic: topic, Key: key, Value: value, Headers: headers})
	}
	return messages
}

func write(topic string, config *sarama.Config) {
	producer := Get(sarama.NewSyncProducer(brokers, config))
	defer producer.Close()
	Must(producer.SendMessages(copies(topic)))
}

func take(messages <-chan *sarama.ConsumerMessage, count int) (records []Record) {
	timeout := time.After(30 * time.Second)
	for len(records) < count {
		select {
		case message := <-messages:
			Expect(string(message.Headers[0].Value) == "sarama", "a header", message.Headers)
			records = append(records, Record{Key: string(message.Key), Value: string(message.Value)})
		case <-timeout:
			panic(fmt.Sprint("read ", len(records), " records in 30 s"))
		}
	}
	return records
}

// readAll reads up to the end of each partition.
func readAll(topic string) (records []Record) {
	committed := config()
	committed.Consumer.IsolationLevel = sarama.ReadCommitted
	consumer := Get(sarama.NewConsumer(brokers, committed))
	defer consumer.Close()
	messages := make(chan *sarama.ConsumerMessage)
	for _, partition := range Get(consumer.Partitions(topic)) {
		partition := Get(consumer.ConsumePartition(topic, partition, sarama.OffsetOldest))
		go func() {
			for message := range partition.Messages() {
				messages <- message
			}
		}()
		defer partition.AsyncClose()
	}
	return take(messages, len(Records))
}

func topics() string {
	topic := newTopic()
	Must(admin.CreatePartitions(topic, 5, nil, false))
	Eventually("5 partitions", func() bool { return partitionCount(topic) == 5 })
	Must(admin.DeleteTopic(topic))
	Eventually("no topic", func() bool { return partitionCount(topic) == 0 })
	return "created, extended and deleted"
}

func configs() string {
	topic, value := newTopic(), "3600000"
	change := map[string]sarama.IncrementalAlterConfigsEntry{"retention.ms": {Operation: sarama.IncrementalAlterConfigsOperationSet, Value: &value}}
	Must(admin.IncrementalAlterConfig(sarama.TopicResource, topic, change, false))
	Eventually("retention.ms=3600000", func() bool {
		found := Get(admin.DescribeConfig(sarama.ConfigResource{Type: sarama.TopicResource, Name: topic, ConfigNames: []string{"retention.ms"}}))
		return found[0].Value == value
	})
	return "retention.ms=3600000"
}

func idempotent() string {
	topic := newTopic()
	write(topic, exactlyOnce())
	Check(readAll(topic))
	return fmt.Sprint(len(Records), " records")
}

func compressed() string {
	for _, codec := range []sarama.CompressionCodec{sarama.CompressionGZIP, sarama.CompressionSnappy, sarama.CompressionLZ4, sarama.CompressionZSTD} {
		topic, config := newTopic(), config()
		config.Producer.Compression = codec
		write(topic, config)
		Check(readAll(topic))
	}
	return "gzip, snappy, lz4, zstd"
}

// member is a consumer group handler that forwards each message to a channel and marks it as consumed.
type member struct {
	sarama.ConsumerGroup
	messages chan<- *sarama.ConsumerMessage
	assigned chan<- int
	done     chan struct{}
}

func (member) Cleanup(session sarama.ConsumerGroupSession) error {
	session.Commit()
	return nil
}

func (m member) Setup(session sarama.ConsumerGroupSession) error {
	count := 0
	for _, partitions := range session.Claims() {
		count += len(partitions)
	}
	m.assigned <- count
	return nil
}

func (m member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		session.MarkMessage(message, "")
		m.messages <- message
	}
	return nil
}

func (m member) leave() {
	Must(m.Close())
	<-m.done
}

func join(group, topic string, messages chan<- *sarama.ConsumerMessage, assigned chan<- int) member {
	member := member{Get(sarama.NewConsumerGroup(brokers, group, config())), messages, assigned, make(chan struct{})}
	go func() {
		defer close(member.done)
		for !errors.Is(member.Consume(context.Background(), []string{topic}, member), sarama.ErrClosedConsumerGroup) {
		}
	}()
	return member
}

// transactions copies a topic twice: the first copy is aborted, the second is committed.
func transactions() string {
	topic, group, config := newTopic(), NewName("sarama"), exactlyOnce()
	config.Producer.Transaction.ID = group
	producer := Get(sarama.NewSyncProducer(brokers, config))
	defer producer.Close()
	for _, end := range []func() error{producer.AbortTxn, producer.CommitTxn} {
		Must(producer.BeginTxn())
		Must(producer.SendMessages(copies(topic)))
		offset := &sarama.PartitionOffsetMetadata{Partition: 1, Offset: 7, LeaderEpoch: -1}
		Must(producer.AddOffsetsToTxn(map[string][]*sarama.PartitionOffsetMetadata{topic: {offset}}, group))
		Must(end())
	}
	Check(readAll(topic))
	found := Get(admin.ListConsumerGroupOffsets(group, map[string][]int32{topic: {1}})).GetBlock(topic, 1)
	Expect(found.Offset == 7, "offset 7", found)
	return "aborted one copy, committed the other with its offsets"
}

// classicGroup consumes a topic with two members, then checks that a third resumes from their committed offsets.
func classicGroup() string {
	topic, group := newTopic(), NewName("sarama")
	messages, assigned := make(chan *sarama.ConsumerMessage), make(chan int, 100)
	one := join(group, topic, messages, assigned)
	Expect(<-assigned == 3, "all partitions", "fewer")
	other := join(group, topic, messages, assigned)
	Expect(<-assigned+<-assigned == 3, "every partition once", "others")
	write(topic, config())
	Check(take(messages, len(Records)))
	one.leave()
	other.leave()
	write(topic, config())
	last := join(group, topic, messages, assigned)
	Check(take(messages, len(Records)))
	last.leave()
	return "two members, then a third that resumed"
}

// groups resets a group's offset to 0, and deletes the group.
func groups() string {
	topic, group := newTopic(), NewName("sarama")
	for _, offset := range []int64{7, 0} {
		change := map[string]map[int32]sarama.OffsetAndMetadata{topic: {2: {Offset: offset, Metadata: "note", LeaderEpoch: -1}}}
		Get(admin.AlterConsumerGroupOffsets(group, change, nil))
		found := Get(admin.ListConsumerGroupOffsets(group, map[string][]int32{topic: {2}})).GetBlock(topic, 2)
		Expect(found.Offset == offset && found.Metadata == "note", "the committed offset", found)
	}
	Expect(Get(admin.DescribeConsumerGroups([]string{group}))[0].State == "Empty", "an empty group", group)
	Must(admin.DeleteConsumerGroup(group))
	_, found := Get(admin.ListConsumerGroups())[group]
	Expect(!found, "no group", group)
	return "described, reset and deleted"
}

// offsets finds offsets by time, and deletes records.
func offsets() string {
	topic, config := newTopic(), config()
	config.Producer.Partitioner = sarama.NewManualPartitioner
	producer := Get(sarama.NewSyncProducer(brokers, config))
	defer producer.Close()
	for second := range 10 {
		time := HourAgo.Add(time.Duration(second) * time.Second)
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder("value"), Timestamp: time})
		Must(err)
	}
	find := func(time int64) int64 {
		return Get(admin.ListOffsets(map[string]map[int32]int64{topic: {0: time}}, nil))[topic][0].Offset
	}
	Expect(find(HourAgo.UnixMilli()+3500) == 4, "offset 4", find(HourAgo.UnixMilli()+3500))
	Must(admin.DeleteRecords(topic, map[int32]int64{0: 6}))
	start, end := find(sarama.OffsetOldest), find(sarama.OffsetNewest)
	Expect(start == 6 && end == 10, "offsets 6 to 10", [2]int64{start, end})
	return "found by timestamp, deleted records"
}

func runThroughFaults(topic string) {
	messages, assigned := make(chan *sarama.ConsumerMessage), make(chan int)
	join(topic, topic, messages, assigned)
	go func() {
		for {
			select {
			case message := <-messages:
				fmt.Println("read", message.Partition, string(message.Value), message.Offset)
			case <-assigned:
			}
		}
	}()
	config := exactlyOnce()
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Retry.Max = 300 // The default gives up after 300 ms, before a dead leader is replaced.
	producer := Get(sarama.NewSyncProducer(brokers, config))
	ForEachNumber(func(number string) {
		var messages []*sarama.ProducerMessage
		for partition := range int32(Partitions) {
			messages = append(messages, &sarama.ProducerMessage{Topic: topic, Partition: partition, Value: sarama.StringEncoder(number)})
		}
		err := producer.SendMessages(messages)
		for partition := range Partitions {
			ReportSent(partition, number, err)
		}
	})
}

func main() {
	Run("Sarama "+Version("github.com/IBM/sarama"), runThroughFaults, Steps{
		{"topics", topics},
		{"configs", configs},
		{"idempotent", idempotent},
		{"compressed", compressed},
		{"transactions", transactions},
		{"classic_group", classicGroup},
		{"groups", groups},
		{"offsets", offsets},
	})
}
