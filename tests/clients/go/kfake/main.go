// Runs kfake, franz-go's in-memory test cluster. Prints its address and serves until it is killed.
package main

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kfake"
)

func main() {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.DefaultNumPartitions(3))
	if err != nil {
		panic(err)
	}
	fmt.Printf("bootstrap.servers=%s\n", cluster.ListenAddrs()[0])
	select {}
}
