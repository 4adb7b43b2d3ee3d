// Writes with franz-go and the security settings of each input line. tests/clients/README.md describes the lines.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func attempt(bootstrap, mechanism, password, trusted, own, seconds string) error {
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.RequestRetries(0)}
	mechanisms := map[string]sasl.Mechanism{
		"PLAIN":         plain.Auth{User: "alice", Pass: password}.AsMechanism(),
		"SCRAM-SHA-256": scram.Auth{User: "alice", Pass: password}.AsSha256Mechanism(),
		"SCRAM-SHA-512": scram.Auth{User: "alice", Pass: password}.AsSha512Mechanism(),
	}
	if mechanism != "-" {
		options = append(options, kgo.SASL(mechanisms[mechanism]))
	}
	if trusted != "-" {
		config := &tls.Config{RootCAs: x509.NewCertPool()}
		config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(trusted + "/ca.pem")))
		if own != "-" {
			config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(own+"/client.pem", own+"/client.key"))}
		}
		options = append(options, kgo.DialTLSConfig(config))
	}
	client := must(kgo.NewClient(options...))
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		return err
	}
	for end := time.Now().Add(must(time.ParseDuration(seconds + "s"))); ; time.Sleep(100 * time.Millisecond) {
		err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("order")}).FirstErr()
		if err != nil || time.Now().After(end) {
			return err
		}
	}
}

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if err := attempt(words[0], words[1], words[2], words[3], words[4], words[5]); err != nil {
			fmt.Println("refused", err)
		} else {
			fmt.Println("ok")
		}
	}
}
