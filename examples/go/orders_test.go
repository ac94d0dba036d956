// Tests a producer against a broker crash. Run `go test` with squall on the PATH.
package orders

import (
	"context"
	"strings"
	"testing"

	"github.com/segmentio/kafka-go"
)

func TestOrdersSurviveAFault(t *testing.T) {
	cluster := startCluster(t, "cluster.toml")
	writer := &kafka.Writer{
		Addr:         kafka.TCP(strings.Split(cluster.BootstrapServers, ",")...),
		Transport:    &kafka.Transport{ClientID: "orders"},
		Topic:        "orders",
		RequiredAcks: kafka.RequireAll,
		BatchSize:    1,
		MaxAttempts:  60,
	}
	defer writer.Close()

	must(t, writer.WriteMessages(context.Background(), kafka.Message{Value: []byte("1")}))
	// kafka-go is not idempotent, so "inject response_drop api=Produce" fails this test with retry_duplicates.
	cluster.ctl(t, "inject crash node=leader(orders/0) for=1s")
	must(t, writer.WriteMessages(context.Background(), kafka.Message{Value: []byte("2")}))
}
