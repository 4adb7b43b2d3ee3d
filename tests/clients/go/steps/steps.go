// Package steps has the shared helpers of the Go client tests: the test records, and the lines that tests/clients/README.md describes.
package steps

import (
	"bufio"
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"time"
)

type Record struct{ Key, Value string }

// Records are the test records that each step writes and expects to read back.
var Records = func() (records []Record) {
	for i := range 1000 {
		records = append(records, Record{fmt.Sprintf("key-%d", i%10), fmt.Sprintf("value-%03d", i)})
	}
	return records
}()

// HourAgo is a past timestamp that is still within the retention period.
var HourAgo = time.Now().Add(-time.Hour).Truncate(time.Second)

// Brokers returns the bootstrap addresses.
func Brokers() []string { return strings.Split(os.Args[1], ",") }

// NewName returns a name that no earlier run has used on this cluster.
func NewName(of string) string { return fmt.Sprintf("%s-%08x", of, rand.Uint32()) }

// Must fails the step if there is an error.
func Must(err error) {
	if err != nil {
		panic(err)
	}
}

// Get returns the value, or fails the step if there is an error.
func Get[T any](value T, err error) T {
	Must(err)
	return value
}

// Expect fails the step if the condition is false.
func Expect(condition bool, expected string, found any) {
	if !condition {
		panic(fmt.Sprintf("expected %s, found %v", expected, found))
	}
}

// Eventually polls the condition for up to 30 s, because metadata changes reach the brokers asynchronously.
func Eventually(expected string, condition func() bool) {
	for end := time.Now().Add(30 * time.Second); !condition(); time.Sleep(20 * time.Millisecond) {
		Expect(time.Now().Before(end), expected, "something else for 30 s")
	}
}

// Check fails the step unless every record was read exactly once, and in order by key.
func Check(read []Record) {
	byKey := func(records []Record) []Record {
		records = slices.Clone(records)
		slices.SortStableFunc(records, func(a, b Record) int { return cmp.Compare(a.Key, b.Key) })
		return records
	}
	Expect(slices.Equal(byKey(read), byKey(Records)), "each record once and in order by key", fmt.Sprint(len(read), " records"))
}

// Steps is a list of named test steps. Each returns a short description of its result.
type Steps []struct {
	Name string
	Run  func() string
}

// Partitions is the number of partitions of the topic that is used during the faults.
const Partitions = 12

// ForEachNumber calls send with each number of the standard input.
func ForEachNumber(send func(number string)) {
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		send(input.Text())
	}
}

// ReportError prints an error that the application would have to handle.
func ReportError(err error) { fmt.Println("error", strings.ReplaceAll(err.Error(), "\n", " ")) }

// ReportSent prints the outcome of a write.
func ReportSent(partition int, number string, err error) {
	if err != nil {
		ReportError(err)
	} else {
		fmt.Println("acked", partition, number)
	}
}

// Run calls runThroughFaults if there is a topic for it, and otherwise every step.
func Run(client string, runThroughFaults func(topic string), steps Steps) {
	fmt.Println("client", client)
	if len(os.Args) > 2 {
		runThroughFaults(os.Args[2])
		return
	}
	for _, step := range steps {
		func() {
			defer func() {
				if why := recover(); why != nil {
					fmt.Println("failed", step.Name, strings.ReplaceAll(fmt.Sprint(why), "\n", " "))
				}
			}()
			fmt.Println("ok", step.Name, step.Run())
		}()
	}
}

// Version returns the version of a module that this program is built with.
func Version(module string) string {
	info, _ := debug.ReadBuildInfo()
	for _, dependency := range info.Deps {
		if dependency.Path == module {
			return dependency.Version
		}
	}
	return "?"
}
