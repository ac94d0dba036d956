// A producer or transactional copier on franz-go. Arguments: the mode, and the producer's settings as JSON.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math/rand"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func produce(ctx context.Context, options []kgo.Opt) {
	client, err := kgo.NewClient(options...)
	check(err)
	defer client.Close()
	for n := 0; ctx.Err() == nil; n++ {
		record := kgo.KeyStringRecord(fmt.Sprint("key-", n%10), fmt.Sprint(rand.Int63()))
		if err := client.ProduceSync(context.Background(), record).FirstErr(); err != nil {
			log.Println("failed:", err)
		} else {
			fmt.Println("sent", string(record.Value))
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// Records without a key may go to any partition that has a leader.
func produceKeyless(ctx context.Context, options []kgo.Opt) {
	client, err := kgo.NewClient(options...)
	check(err)
	defer client.Close()
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		client.Produce(context.Background(), kgo.StringRecord(fmt.Sprint(rand.Int63())), func(record *kgo.Record, err error) {
			check(err)
			fmt.Println("sent", string(record.Value))
		})
	}
	check(client.Flush(context.Background()))
}

func transact(ctx context.Context, options []kgo.Opt) {
	session, err := kgo.NewGroupTransactSession(append(options, kgo.TransactionalID("app-"+os.Getenv("SQUALL_REPLICA")),
		kgo.ConsumerGroup("app"), kgo.ConsumeTopics("in"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RequireStableFetchOffsets())...)
	check(err)
	defer session.Close()
	for ctx.Err() == nil {
		fetches := session.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { log.Println("fetch failed:", err) })
		if fetches.Empty() {
			continue
		}
		check(session.Begin())
		var copies []*kgo.Record
		fetches.EachRecord(func(record *kgo.Record) { copies = append(copies, kgo.KeySliceRecord(record.Key, record.Value)) })
		written := session.ProduceSync(context.Background(), copies...).FirstErr() == nil
		_, err := session.End(context.Background(), kgo.TransactionEndTry(written))
		check(err)
	}
}

func main() {
	var settings struct{ RecordDeliveryTimeout time.Duration }
	check(json.Unmarshal([]byte(os.Args[2]), &settings))
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(os.Getenv("BOOTSTRAP_SERVERS"), ",")...), kgo.DefaultProduceTopic("out"),
		kgo.RecordDeliveryTimeout(settings.RecordDeliveryTimeout), kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil))}
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	map[string]func(context.Context, []kgo.Opt){"producer": produce, "keyless-producer": produceKeyless,
		"transactional": transact}[os.Args[1]](ctx, options)
}
