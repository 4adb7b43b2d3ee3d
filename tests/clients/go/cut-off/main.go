// Produces with acks=1 while xtask cuts off the partition's leader, and prints the acknowledged records that can't be read afterwards.
package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	. "kafka-playground/clients/steps"
)

func client(options ...kgo.Opt) *kgo.Client {
	return Get(kgo.NewClient(append(options, kgo.SeedBrokers(Brokers()...), kgo.ClientID("payments"))...))
}

func main() {
	ctx, topic := context.Background(), NewName("payments")
	admin := kadm.NewClient(client())
	Get(admin.CreateTopic(ctx, 1, -1, nil, topic))
	producer := client(kgo.DefaultProduceTopic(topic), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	Must(producer.ProduceSync(ctx, &kgo.Record{Value: []byte("first")}).FirstErr())
	fmt.Println("leader", Get(admin.ListTopics(ctx, topic))[topic].Partitions[0].Leader)

	var lock sync.Mutex
	acknowledged := map[string]int64{}
	for i := range 20_000 {
		producer.Produce(ctx, &kgo.Record{Value: fmt.Append(nil, i)}, func(record *kgo.Record, err error) {
			if err == nil {
				lock.Lock()
				defer lock.Unlock()
				acknowledged[string(record.Value)] = record.Offset
			}
		})
		time.Sleep(2 * time.Millisecond)
	}
	Must(producer.Flush(ctx))

	written := len(acknowledged)
	reader := client(kgo.ConsumeTopics(topic), kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()))
	for end := Get(admin.ListEndOffsets(ctx, topic))[topic][0].Offset; end > 0; {
		reader.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
			delete(acknowledged, string(record.Value))
			if record.Offset == end-1 {
				end = 0
			}
		})
	}
	for _, offset := range acknowledged {
		fmt.Printf("lost %s-0@%d\n", topic, offset)
	}
	fmt.Printf("%d of %d acknowledged records can't be read\n", len(acknowledged), written)
}
