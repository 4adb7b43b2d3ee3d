// Copies records through a chain of topics while consumers join and leave and xtask kills brokers. Each record must arrive exactly once,
// and in order by key.
package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	. "kafka-playground/clients/steps"
)

const (
	hops       = 2
	members    = 5 // per hop
	partitions = 6
	keys       = 100
	perSecond  = 2000
)

var (
	ctx   = context.Background()
	count = Get(strconv.Atoi(os.Args[2]))
	// Counts of members that joined, of committed transactions, and of aborted transactions.
	joined, committed, aborted atomic.Int64
)

func client(options ...kgo.Opt) *kgo.Client {
	return Get(kgo.NewClient(append(common(), options...)...))
}

func common() []kgo.Opt {
	return []kgo.Opt{kgo.SeedBrokers(Brokers()...), kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted())}
}

// member copies records from one topic to the next for the given lifetime. The next member with the same name continues the work.
func member(name, from, to string, life time.Duration) {
	session, err := kgo.NewGroupTransactSession(append(common(), kgo.ClientID(name), kgo.TransactionalID(name), kgo.ConsumerGroup(to),
		kgo.ConsumeTopics(from), kgo.DefaultProduceTopic(to), kgo.TransactionTimeout(20*time.Second),
		// A member that leaves while the coordinator is down is removed only after its session times out. Each new coordinator restarts that
		// timer, so the timeout must be short.
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(time.Second), kgo.RebalanceTimeout(6*time.Second))...)
	Must(err)
	defer session.Close()
	joined.Add(1)
	living, cancel := context.WithTimeout(ctx, life)
	defer cancel()
	for living.Err() == nil {
		fetches := session.PollRecords(living, 500)
		if fetches.NumRecords() == 0 {
			continue // Fetch errors from a broker that just died are retriable.
		}
		if session.Begin() != nil {
			return
		}
		produced := kgo.AbortingFirstErrPromise(session.Client())
		fetches.EachRecord(func(record *kgo.Record) {
			session.Produce(ctx, &kgo.Record{Key: record.Key, Value: record.Value}, produced.Promise())
		})
		done, err := session.End(ctx, produced.Err() == nil)
		if done {
			committed.Add(1)
		} else {
			aborted.Add(1)
		}
		if err != nil {
			return
		}
	}
}

func main() {
	admin := kadm.NewClient(client())
	var topics []string
	for range hops + 1 {
		topics = append(topics, NewName("chain"))
	}
	Must(Get(admin.CreateTopics(ctx, partitions, -1, nil, topics...)).Error())
	for hop := range hops {
		for i := range members {
			go func() {
				for {
					member(fmt.Sprint("copier-", hop, "-", i), topics[hop], topics[hop+1], time.Duration(5+rand.IntN(20))*time.Second)
				}
			}()
		}
	}
	go func() {
		producer := client(kgo.ClientID("source"), kgo.DefaultProduceTopic(topics[0]))
		for i := range count {
			record := &kgo.Record{Key: fmt.Append(nil, i%keys), Value: fmt.Append(nil, i)}
			producer.Produce(ctx, record, func(_ *kgo.Record, err error) { Must(err) })
			if i%(perSecond/10) == 0 {
				time.Sleep(100 * time.Millisecond)
			}
		}
	}()

	// The next expected value for each key.
	next := make([]int, keys)
	for key := range next {
		next[key] = key
	}
	reader, start, arrived := client(kgo.ClientID("reader"), kgo.ConsumeTopics(topics[hops])), time.Now(), 0
	longest, last := time.Duration(0), start
	report := func() {
		fmt.Printf("%3.0f s: %d records arrived; %d members joined, %d transactions committed, %d aborted\n",
			time.Since(start).Seconds(), arrived, joined.Load(), committed.Load(), aborted.Load())
	}
	reported := start
	for end := (time.Time{}); end.IsZero() || time.Now().Before(end); {
		soon, cancel := context.WithTimeout(ctx, time.Second)
		reader.PollFetches(soon).EachRecord(func(record *kgo.Record) {
			key, value := Get(strconv.Atoi(string(record.Key))), Get(strconv.Atoi(string(record.Value)))
			Expect(value == next[key], fmt.Sprint("value ", next[key], " of key ", key), value)
			next[key] += keys
			arrived++
			longest, last = max(longest, time.Since(last)), time.Now()
		})
		cancel()
		if time.Since(reported) > 10*time.Second {
			reported = time.Now()
			report()
		}
		if arrived == count && end.IsZero() {
			end = time.Now().Add(3 * time.Second) // keep reading to detect duplicates
		}
	}
	report()
	fmt.Printf("each of %d records arrived exactly once and in order by key; the longest pause was %.1f s\n", count, longest.Seconds())
}
