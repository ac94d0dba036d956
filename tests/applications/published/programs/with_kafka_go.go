// A producer on segmentio/kafka-go that lists the consumer groups each second. It ignores its arguments.
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/segmentio/kafka-go"
)

func reportGroups(client *kafka.Client) {
	if response, err := client.ListGroups(context.Background(), &kafka.ListGroupsRequest{}); err != nil {
		log.Println("groups unknown:", err)
	} else {
		log.Println("groups:", len(response.Groups))
	}
}

func main() {
	brokers := kafka.TCP(strings.Split(os.Getenv("BOOTSTRAP_SERVERS"), ",")...)
	client := &kafka.Client{Addr: brokers, Timeout: 10 * time.Second}
	writer := &kafka.Writer{Addr: brokers, Topic: "out", Balancer: &kafka.Hash{}, RequiredAcks: kafka.RequireAll,
		BatchSize: 1, AllowAutoTopicCreation: true, ErrorLogger: log.Default()}
	defer writer.Close()
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	for n := 0; ctx.Err() == nil; n++ {
		if n%10 == 0 {
			reportGroups(client)
		}
		key, value := fmt.Sprint("key-", n%10), fmt.Sprint(rand.Int63())
		if err := writer.WriteMessages(context.Background(), kafka.Message{Key: []byte(key), Value: []byte(value)}); err != nil {
			log.Println("failed:", err)
		} else {
			fmt.Println("sent", value)
		}
		time.Sleep(100 * time.Millisecond)
	}
}
