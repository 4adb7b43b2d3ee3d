// Tests the cluster with franz-go.
package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	. "kafka-playground/clients/steps"
)

var (
	ctx    = context.Background()
	common = []kgo.Opt{kgo.SeedBrokers(Brokers()...), kgo.ClientID("franz-go"), kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.MetadataMinAge(50 * time.Millisecond)}
	admin = kadm.NewClient(client())
)

func client(options ...kgo.Opt) *kgo.Client {
	return Get(kgo.NewClient(append(common, options...)...))
}

func newTopic() string {
	topic := NewName("franz-go")
	Get(admin.CreateTopic(ctx, 3, -1, nil, topic))
	Eventually("3 partitions", func() bool { return partitionCount(topic) == 3 })
	return topic
}

func partitionCount(topic string) int {
	return len(Get(admin.ListTopics(ctx, topic))[topic].Partitions)
}

func copies(topic string) (records []*kgo.Record) {
	for _, record := range Records {
		headers := []kgo.RecordHeader{{Key: "from", Value: []byte("franz-go")}}
		records = append(records, &kgo.Record{Topic: topic, Key: []byte(record.Key), Value: []byte(record.Value), Headers: headers})
	}
	return records
}

func write(topic string, options ...kgo.Opt) {
	producer := client(options...)
	defer producer.Close()
	Must(producer.ProduceSync(ctx, copies(topic)...).FirstErr())
}

func read(consumers ...interface {
	PollFetches(context.Context) kgo.Fetches
}) (records []Record) {
	for len(records) < len(Records) {
		for _, consumer := range consumers {
			soon, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
			fetches := consumer.PollFetches(soon)
			cancel()
			if err := fetches.Err(); !errors.Is(err, context.DeadlineExceeded) {
				Must(err)
			}
			fetches.EachRecord(func(record *kgo.Record) {
				Expect(string(record.Headers[0].Value) == "franz-go", "a header", record.Headers)
				records = append(records, Record{Key: string(record.Key), Value: string(record.Value)})
			})
		}
	}
	return records
}

func readAll(topic string) []Record {
	consumer := client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	return read(consumer)
}

func topics() string {
	topic := newTopic()
	Must(Get(admin.UpdatePartitions(ctx, 5, topic)).Error())
	Eventually("5 partitions", func() bool { return partitionCount(topic) == 5 })
	Get(admin.DeleteTopic(ctx, topic))
	Eventually("no topic", func() bool { return partitionCount(topic) == 0 })
	return "created, extended and deleted"
}

// alter changes a configuration, and waits until DescribeConfigs returns the new value.
func alter(kind kmsg.ConfigResourceType, name, key, value string) {
	change := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	change.Name, change.Value = key, &value
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kind, name
	resource.Configs = append(resource.Configs, change)
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
	Expect(Get(request.RequestWith(ctx, client())).Resources[0].ErrorCode == 0, "no error", kind)
	Eventually(key+"="+value, func() bool {
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName, resource.ConfigNames = kind, name, []string{key}
		request := kmsg.NewPtrDescribeConfigsRequest()
		request.Resources = append(request.Resources, resource)
		found := Get(request.RequestWith(ctx, client())).Resources[0].Configs
		return len(found) == 1 && *found[0].Value == value
	})
}

func configs() string {
	alter(kmsg.ConfigResourceTypeTopic, newTopic(), "retention.ms", "3600000")
	return "retention.ms=3600000"
}

func idempotent() string {
	topic := newTopic()
	write(topic)
	Check(readAll(topic))
	return fmt.Sprint(len(Records), " records")
}

func compressed() string {
	for _, codec := range []kgo.CompressionCodec{kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		topic := newTopic()
		write(topic, kgo.ProducerBatchCompression(codec))
		Check(readAll(topic))
	}
	return "gzip, snappy, lz4, zstd"
}

// transactions copies a topic twice: the first copy is aborted, the second is committed.
func transactions() string {
	source, target, group := newTopic(), newTopic(), NewName("franz-go")
	write(source)
	session := Get(kgo.NewGroupTransactSession(append(common, kgo.TransactionalID(group), kgo.ConsumerGroup(group),
		kgo.ConsumeTopics(source), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...))
	defer session.Close()
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		Must(session.Begin())
		Check(read(session))
		Must(session.ProduceSync(ctx, copies(target)...).FirstErr())
		Expect(Get(session.End(ctx, end)) == bool(end), "the requested commit or abort", !bool(end))
	}
	Check(readAll(target))
	committed := int64(0)
	Get(admin.FetchOffsets(ctx, group)).Each(func(offset kadm.OffsetResponse) { committed += offset.At })
	Expect(committed == int64(len(Records)), "all offsets committed", committed)
	return "aborted one copy, committed the other with its offsets"
}

// shareWork consumes a topic with two members, then checks that a third resumes from their committed offsets.
func shareWork(options ...kgo.Opt) string {
	topic, group := newTopic(), NewName("franz-go")
	var joining sync.WaitGroup
	member := func() *kgo.Client {
		joining.Add(1)
		joined := sync.OnceFunc(joining.Done)
		assigned := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			if len(partitions) > 0 {
				joined()
			}
		}
		return client(append(options, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
			kgo.OnPartitionsAssigned(assigned))...)
	}
	one, other := member(), member()
	joining.Wait()
	write(topic)
	Check(read(one, other))
	for _, member := range []*kgo.Client{one, other} {
		Must(member.CommitUncommittedOffsets(ctx))
		member.Close()
	}
	write(topic)
	last := member()
	defer last.Close()
	Check(read(last))
	return "two members, then a third that resumed"
}

func classicGroup() string { return shareWork(kgo.HeartbeatInterval(500 * time.Millisecond)) }

func consumerGroup() string {
	return shareWork(kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer()))
}

func shareGroup() string {
	topic, group := newTopic(), NewName("franz-go")
	alter(kmsg.ConfigResourceTypeGroupConfig, group, "share.auto.offset.reset", "earliest")
	write(topic)
	consumer := client(kgo.ShareGroup(group), kgo.ConsumeTopics(topic))
	defer consumer.Close()
	Check(read(consumer))
	consumer.MarkAcks(kgo.AckAccept)
	Must(consumer.FlushAcks(ctx))
	return fmt.Sprint("acknowledged ", len(Records), " records")
}

// groups resets a group's offset to 0, and deletes the group.
func groups() string {
	topic, group := newTopic(), NewName("franz-go")
	for _, offset := range []int64{7, 0} {
		var offsets kadm.Offsets
		offsets.Add(kadm.Offset{Topic: topic, Partition: 2, At: offset, LeaderEpoch: -1, Metadata: "note"})
		Must(admin.CommitAllOffsets(ctx, group, offsets))
		found, _ := Get(admin.FetchOffsets(ctx, group)).Lookup(topic, 2)
		Expect(found.At == offset && found.Metadata == "note", "the committed offset", found)
	}
	Expect(Get(admin.DescribeGroups(ctx, group))[group].State == "Empty", "an empty group", group)
	Get(admin.DeleteGroup(ctx, group))
	_, found := Get(admin.ListGroups(ctx))[group]
	Expect(!found, "no group", group)
	return "described, reset and deleted"
}

// offsets finds offsets by time, and deletes records.
func offsets() string {
	topic := newTopic()
	producer := client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer producer.Close()
	for second := range 10 {
		time := HourAgo.Add(time.Duration(second) * time.Second)
		Must(producer.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("value"), Timestamp: time}).FirstErr())
	}
	offset := func(found kadm.ListedOffsets, err error) int64 {
		Must(err)
		Must(found.Error())
		return found[topic][0].Offset
	}
	found := offset(admin.ListOffsetsAfterMilli(ctx, HourAgo.UnixMilli()+3500, topic))
	Expect(found == 4, "offset 4", found)
	Must(Get(admin.DeleteRecords(ctx, kadm.Offsets{topic: {0: {Topic: topic, At: 6}}})).Error())
	start, end := offset(admin.ListStartOffsets(ctx, topic)), offset(admin.ListEndOffsets(ctx, topic))
	Expect(start == 6 && end == 10, "offsets 6 to 10", [2]int64{start, end})
	return "found by timestamp, deleted records"
}

// A killed broker stays in the metadata until its session expires. franz-go sends FindCoordinator to a random broker, and gives up if it
// picks the dead one again. It then tells the application, and rejoins the group by itself.
func isRejoiningAfterRefusedConnection(err error) bool {
	var session *kgo.ErrGroupSession
	return errors.As(err, &session) && errors.Is(err, syscall.ECONNREFUSED)
}

func runThroughFaults(topic string) {
	consumer := client(kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic))
	go func() {
		for {
			fetches := consumer.PollFetches(ctx)
			fetches.EachError(func(_ string, _ int32, err error) {
				if !isRejoiningAfterRefusedConnection(err) {
					ReportError(err)
				}
			})
			fetches.EachRecord(func(record *kgo.Record) { fmt.Println("read", record.Partition, string(record.Value), record.Offset) })
		}
	}()
	producer := client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	ForEachNumber(func(number string) {
		for partition := range Partitions {
			record := &kgo.Record{Topic: topic, Partition: int32(partition), Value: []byte(number)}
			producer.Produce(ctx, record, func(_ *kgo.Record, err error) { ReportSent(partition, number, err) })
		}
	})
}

func main() {
	Run("franz-go "+Version("github.com/twmb/franz-go"), runThroughFaults, Steps{
		{"topics", topics},
		{"configs", configs},
		{"idempotent", idempotent},
		{"compressed", compressed},
		{"transactions", transactions},
		{"classic_group", classicGroup},
		{"consumer_group", consumerGroup},
		{"share_group", shareGroup},
		{"groups", groups},
		{"offsets", offsets},
	})
}
