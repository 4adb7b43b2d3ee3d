// Tests the cluster with segmentio/kafka-go, whose writers are neither idempotent nor transactional.
package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/segmentio/kafka-go"

	. "kafka-playground/clients/steps"
)

var (
	ctx   = context.Background()
	admin = kafka.Client{Addr: kafka.TCP(Brokers()...), Transport: &kafka.Transport{ClientID: "kafka-go", MetadataTTL: 100 * time.Millisecond}}
)

func newTopic() string {
	topic := NewName("kafka-go")
	config := kafka.TopicConfig{Topic: topic, NumPartitions: 3, ReplicationFactor: -1}
	Must(Get(admin.CreateTopics(ctx, &kafka.CreateTopicsRequest{Topics: []kafka.TopicConfig{config}})).Errors[topic])
	Eventually("3 partitions", func() bool { return partitionCount(topic) == 3 })
	return topic
}

func partitionCount(topic string) int {
	return len(Get(admin.Metadata(ctx, &kafka.MetadataRequest{Topics: []string{topic}})).Topics[0].Partitions)
}

func newWriter(topic string, balancer kafka.Balancer) *kafka.Writer {
	return &kafka.Writer{Addr: admin.Addr, Transport: admin.Transport, Topic: topic, Balancer: balancer, RequiredAcks: kafka.RequireAll,
		BatchTimeout: 10 * time.Millisecond}
}

func write(topic string, codec kafka.Compression) {
	writer := newWriter(topic, &kafka.Hash{})
	writer.Compression = codec
	defer writer.Close()
	var messages []kafka.Message
	for _, record := range Records {
		headers := []kafka.Header{{Key: "from", Value: []byte("kafka-go")}}
		messages = append(messages, kafka.Message{Key: []byte(record.Key), Value: []byte(record.Value), Headers: headers})
	}
	Must(writer.WriteMessages(ctx, messages...))
}

// read collects all records from the readers, with one goroutine per reader. Readers in a group commit their offsets.
func read(readers ...*kafka.Reader) (records []Record) {
	soon, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	messages := make(chan kafka.Message)
	var reading sync.WaitGroup
	for _, reader := range readers {
		reading.Go(func() {
			for {
				message, err := reader.FetchMessage(soon)
				if err != nil {
					return
				}
				if reader.Config().GroupID != "" && reader.CommitMessages(soon, message) != nil {
					return
				}
				messages <- message
			}
		})
	}
	for len(records) < len(Records) {
		select {
		case message := <-messages:
			Expect(string(message.Headers[0].Value) == "kafka-go", "a header", message.Headers)
			records = append(records, Record{Key: string(message.Key), Value: string(message.Value)})
		case <-soon.Done():
			panic(fmt.Sprint("read ", len(records), " records in 30 s"))
		}
	}
	cancel()
	reading.Wait()
	return records
}

func readAll(topic string) []Record {
	var readers []*kafka.Reader
	for partition := range 3 {
		reader := kafka.NewReader(kafka.ReaderConfig{Brokers: Brokers(), Topic: topic, Partition: partition, MaxWait: 100 * time.Millisecond})
		defer reader.Close()
		readers = append(readers, reader)
	}
	return read(readers...)
}

func topics() string {
	topic := newTopic()
	more := kafka.TopicPartitionsConfig{Name: topic, Count: 5}
	Must(Get(admin.CreatePartitions(ctx, &kafka.CreatePartitionsRequest{Topics: []kafka.TopicPartitionsConfig{more}})).Errors[topic])
	Eventually("5 partitions", func() bool { return partitionCount(topic) == 5 })
	Must(Get(admin.DeleteTopics(ctx, &kafka.DeleteTopicsRequest{Topics: []string{topic}})).Errors[topic])
	Eventually("no topic", func() bool { return partitionCount(topic) == 0 })
	return "created, extended and deleted"
}

func configs() string {
	topic, value := newTopic(), "3600000"
	change := kafka.IncrementalAlterConfigsRequestConfig{Name: "retention.ms", Value: value, ConfigOperation: kafka.ConfigOperationSet}
	changed := kafka.IncrementalAlterConfigsRequestResource{ResourceType: kafka.ResourceTypeTopic, ResourceName: topic,
		Configs: []kafka.IncrementalAlterConfigsRequestConfig{change}}
	request := kafka.IncrementalAlterConfigsRequest{Resources: []kafka.IncrementalAlterConfigsRequestResource{changed}}
	Must(Get(admin.IncrementalAlterConfigs(ctx, &request)).Resources[0].Error)
	described := kafka.DescribeConfigRequestResource{ResourceType: kafka.ResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"retention.ms"}}
	Eventually("retention.ms=3600000", func() bool {
		request := kafka.DescribeConfigsRequest{Resources: []kafka.DescribeConfigRequestResource{described}}
		return Get(admin.DescribeConfigs(ctx, &request)).Resources[0].ConfigEntries[0].ConfigValue == value
	})
	return "retention.ms=3600000"
}

func compressed() string {
	for _, codec := range []kafka.Compression{kafka.Gzip, kafka.Snappy, kafka.Lz4, kafka.Zstd} {
		topic := newTopic()
		write(topic, codec)
		Check(readAll(topic))
	}
	return "gzip, snappy, lz4, zstd"
}

// classicGroup consumes a topic with two members, then checks that a third resumes from their committed offsets.
func classicGroup() string {
	topic, group := newTopic(), NewName("kafka-go")
	join := func() *kafka.Reader {
		return kafka.NewReader(kafka.ReaderConfig{Brokers: Brokers(), GroupID: group, Topic: topic, StartOffset: kafka.FirstOffset,
			MaxWait: 100 * time.Millisecond, HeartbeatInterval: 500 * time.Millisecond, CommitInterval: 10 * time.Millisecond})
	}
	one, other := join(), join()
	Eventually("two members with partitions", func() bool {
		described := Get(admin.DescribeGroups(ctx, &kafka.DescribeGroupsRequest{GroupIDs: []string{group}})).Groups[0]
		assigned := 0
		for _, member := range described.Members {
			assigned += min(len(member.MemberAssignments.Topics), 1)
		}
		return described.GroupState == "Stable" && assigned == 2
	})
	write(topic, 0)
	Check(read(one, other))
	Must(one.Close())
	Must(other.Close())
	write(topic, 0)
	last := join()
	defer last.Close()
	Check(read(last))
	return "two members, then a third that resumed"
}

func groups() string {
	topic, group := newTopic(), NewName("kafka-go")
	commit := map[string][]kafka.OffsetCommit{topic: {{Partition: 2, Offset: 7, Metadata: "note"}}}
	done := Get(admin.OffsetCommit(ctx, &kafka.OffsetCommitRequest{GroupID: group, GenerationID: -1, Topics: commit}))
	Must(done.Topics[topic][0].Error)
	found := Get(admin.OffsetFetch(ctx, &kafka.OffsetFetchRequest{GroupID: group, Topics: map[string][]int{topic: {2}}})).Topics[topic][0]
	Expect(found.CommittedOffset == 7 && found.Metadata == "note", "the committed offset", found)
	described := Get(admin.DescribeGroups(ctx, &kafka.DescribeGroupsRequest{GroupIDs: []string{group}})).Groups[0]
	Expect(described.GroupState == "Empty", "an empty group", described)
	Must(Get(admin.DeleteGroups(ctx, &kafka.DeleteGroupsRequest{GroupIDs: []string{group}})).Errors[group])
	for _, listed := range Get(admin.ListGroups(ctx, &kafka.ListGroupsRequest{})).Groups {
		Expect(listed.GroupID != group, "no group", listed)
	}
	return "described and deleted"
}

// offsets finds offsets by time.
func offsets() string {
	topic := newTopic()
	writer := newWriter(topic, kafka.BalancerFunc(func(kafka.Message, ...int) int { return 0 }))
	defer writer.Close()
	for second := range 10 {
		Must(writer.WriteMessages(ctx, kafka.Message{Value: []byte("value"), Time: HourAgo.Add(time.Duration(second) * time.Second)}))
	}
	asked := []kafka.OffsetRequest{kafka.FirstOffsetOf(0), kafka.LastOffsetOf(0), kafka.TimeOffsetOf(0, HourAgo.Add(3500*time.Millisecond))}
	found := Get(admin.ListOffsets(ctx, &kafka.ListOffsetsRequest{Topics: map[string][]kafka.OffsetRequest{topic: asked}})).Topics[topic][0]
	_, byTime := found.Offsets[4]
	Expect(found.FirstOffset == 0 && found.LastOffset == 10 && byTime, "offsets 0, 10, and 4 by time", found)
	return "found by timestamp"
}

// runThroughFaults raises the numbers of attempts, because the defaults give up before a dead leader is replaced.
func runThroughFaults(topic string) {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: Brokers(), Topic: topic, GroupID: topic, MaxWait: 500 * time.Millisecond,
		CommitInterval: time.Second, MaxAttempts: 60, SessionTimeout: 6 * time.Second, HeartbeatInterval: time.Second})
	go func() {
		for {
			if message, err := reader.ReadMessage(ctx); err != nil {
				ReportError(err)
			} else {
				fmt.Println("read", message.Partition, string(message.Value), message.Offset)
			}
		}
	}()
	writer := newWriter(topic, kafka.BalancerFunc(func(message kafka.Message, _ ...int) int { return int(message.Key[0]) }))
	writer.MaxAttempts = 60
	ForEachNumber(func(number string) {
		var messages []kafka.Message
		for partition := range byte(Partitions) {
			messages = append(messages, kafka.Message{Key: []byte{partition}, Value: []byte(number)})
		}
		err := writer.WriteMessages(ctx, messages...)
		for partition := range Partitions {
			ReportSent(partition, number, err)
		}
	})
}

func main() {
	Run("kafka-go "+Version("github.com/segmentio/kafka-go"), runThroughFaults, Steps{
		{"topics", topics},
		{"configs", configs},
		{"compressed", compressed},
		{"classic_group", classicGroup},
		{"groups", groups},
		{"offsets", offsets},
	})
}
