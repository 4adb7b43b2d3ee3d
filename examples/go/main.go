// A correct idempotent producer. That of Sarama 1.26.1 fails for good once it has given up a record (its issue 1430).
package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/Shopify/sarama"
)

func main() {
	config := sarama.NewConfig()
	config.ClientID, config.Version, config.Net.MaxOpenRequests = "app", sarama.V2_1_0_0, 1
	config.Producer.Idempotent, config.Producer.RequiredAcks, config.Producer.Return.Successes = true, sarama.WaitForAll, true
	config.Producer.Retry.Max = 1
	producer, err := sarama.NewSyncProducer(strings.Split(os.Getenv("BOOTSTRAP_SERVERS"), ","), config)
	// An order that fails is shown to its customer as failed. But the producer must recover.
	for i, deadline := 0, time.Now().Add(20*time.Second); err == nil && i < 10; time.Sleep(50 * time.Millisecond) {
		_, _, failure := producer.SendMessage(&sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder(time.Now().String())})
		if failure == nil {
			i++
		} else if time.Now().After(deadline) {
			err = failure
		}
	}
	if err != nil {
		fmt.Println("HARM:", err)
		os.Exit(1)
	}
	fmt.Println("OK: 10 records")
}
