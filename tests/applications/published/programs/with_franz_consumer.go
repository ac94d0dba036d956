// A consumer on franz-go that logs gaps in the offsets. It ignores its arguments.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Getenv("BOOTSTRAP_SERVERS"), ",")...), kgo.ConsumerGroup("app"),
		kgo.ConsumeTopics("in"), kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelDebug, nil)))
	check(err)
	defer client.Close()
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	next := map[int32]int64{}
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		if ctx.Err() == nil {
			fetches.EachError(func(_ string, _ int32, err error) { log.Println("fetch failed:", err) })
		}
		fetches.EachRecord(func(record *kgo.Record) {
			if expected, known := next[record.Partition]; known && record.Offset > expected {
				log.Printf("skipped offsets %d to %d of partition %d", expected, record.Offset-1, record.Partition)
			}
			next[record.Partition] = record.Offset + 1
			var input struct{ Id string }
			check(json.Unmarshal(record.Value, &input))
			fmt.Println("got", input.Id)
		})
	}
}
