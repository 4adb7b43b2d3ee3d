// The workload of tests/checker with Sarama. Its README describes the arguments and the lines.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

var brokers = strings.Split(os.Getenv("BOOTSTRAP_SERVERS"), ",")

func config(client string) *sarama.Config {
	config := sarama.NewConfig()
	config.ClientID = client
	config.Version = sarama.MaxVersion
	config.Net.DialTimeout, config.Net.ReadTimeout = time.Second, time.Second
	config.Metadata.Retry.Backoff, config.Metadata.RefreshFrequency = 100*time.Millisecond, time.Second
	return config
}

func newProducer(mode, acks, retries string) sarama.AsyncProducer {
	config := config("writer")
	config.Producer.RequiredAcks = map[string]sarama.RequiredAcks{"0": sarama.NoResponse, "1": sarama.WaitForLocal, "all": sarama.WaitForAll}[acks]
	config.Producer.Retry.Max, _ = strconv.Atoi(retries)
	config.Producer.Timeout = 700 * time.Millisecond
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	if mode != "plain" {
		config.Producer.Idempotent, config.Net.MaxOpenRequests = true, 1
	}
	if mode == "transactional" {
		config.Producer.Transaction.ID = "x"
	}
	producer, err := sarama.NewAsyncProducer(brokers, config)
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		for message := range producer.Successes() {
			fmt.Println("acked", message.Value, message.Offset)
		}
	}()
	go func() {
		for failure := range producer.Errors() {
			fmt.Println("failed", failure.Msg.Value)
		}
	}()
	return producer
}

type reader struct{}

func (reader) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (reader) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (reader) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		fmt.Println("read", message.Partition, message.Offset, string(message.Value))
		session.MarkMessage(message, "")
	}
	return nil
}

func startConsumer(reset, isolation string) context.CancelFunc {
	config := config("reader")
	config.Consumer.Offsets.Initial = map[string]int64{"earliest": sarama.OffsetOldest, "latest": sarama.OffsetNewest}[reset]
	if isolation == "read_committed" {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	config.Consumer.MaxWaitTime, config.Consumer.Retry.Backoff = 100*time.Millisecond, 100*time.Millisecond
	group := &config.Consumer.Group
	group.Session.Timeout, group.Heartbeat.Interval = 2*time.Second, 300*time.Millisecond
	group.Rebalance.Timeout, group.Rebalance.Retry.Backoff = 800*time.Millisecond, 100*time.Millisecond
	running, stop := context.WithCancel(context.Background())
	go func() {
		for ; running.Err() == nil; time.Sleep(100 * time.Millisecond) {
			if consumer, err := sarama.NewConsumerGroup(brokers, "g", config); err == nil {
				for running.Err() == nil && consumer.Consume(running, []string{"t"}, reader{}) == nil {
				}
				consumer.Close()
			}
		}
	}()
	return stop
}

func main() {
	producer := newProducer(os.Args[1], os.Args[2], os.Args[3])
	stop := startConsumer(os.Args[4], os.Args[5])
	calls := map[string]func() error{"begin": producer.BeginTxn, "commit": producer.CommitTxn, "abort": producer.AbortTxn}
	fmt.Println("ready")
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		switch words := strings.Fields(input.Text()); words[0] {
		case "send":
			partition, _ := strconv.Atoi(words[1])
			message := &sarama.ProducerMessage{Topic: "t", Partition: int32(partition), Value: sarama.StringEncoder(words[3])}
			if words[2] != "-" {
				message.Key = sarama.StringEncoder(words[2])
			}
			producer.Input() <- message
		case "rejoin":
			stop()
			stop = startConsumer(os.Args[4], os.Args[5])
		default:
			if calls[words[0]]() == nil {
				fmt.Println(words[0], "ok")
			} else {
				fmt.Println(words[0], "failed")
			}
		}
	}
}
