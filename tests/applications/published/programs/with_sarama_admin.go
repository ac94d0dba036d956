// A producer on sarama that ensures each second that the topic `audit` exists. Arguments: the mode, and fields of sarama.Config as JSON.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"math/rand"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/IBM/sarama"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func ensureTopic(admin sarama.ClusterAdmin) {
	err := admin.CreateTopic("audit", &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: -1}, false)
	if err != nil && !errors.Is(err, sarama.ErrTopicAlreadyExists) {
		log.Fatal("CreateTopic failed: ", err)
	}
}

func main() {
	sarama.Logger = log.Default()
	config := sarama.NewConfig()
	config.Version = sarama.V2_8_0_0
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	check(json.Unmarshal([]byte(os.Args[2]), config))
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	brokers := strings.Split(os.Getenv("BOOTSTRAP_SERVERS"), ",")
	admin, err := sarama.NewClusterAdmin(brokers, config)
	check(err)
	producer, err := sarama.NewSyncProducer(brokers, config)
	check(err)
	for n := 0; ctx.Err() == nil; n++ {
		if n%10 == 0 {
			ensureTopic(admin)
		}
		key, value := sarama.StringEncoder(fmt.Sprint("key-", n%10)), sarama.StringEncoder(fmt.Sprint(rand.Int63()))
		if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "out", Key: key, Value: value}); err != nil {
			log.Println("failed:", err)
		} else {
			fmt.Println("sent", value)
		}
		time.Sleep(100 * time.Millisecond)
	}
	check(producer.Close())
	check(admin.Close())
}
