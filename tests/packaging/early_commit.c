// A consumer with a bug: it commits each offset before it stores the record.
#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <stdlib.h>

int main(void) {
  const char* settings[][2] = {{"bootstrap.servers", getenv("BOOTSTRAP_SERVERS")},
                               {"group.id", "ledger"},
                               {"auto.offset.reset", "earliest"},
                               {"enable.auto.commit", "false"},
                               {"session.timeout.ms", "6000"}};
  rd_kafka_conf_t* config = rd_kafka_conf_new();
  for (size_t i = 0; i < sizeof settings / sizeof *settings; ++i)
    rd_kafka_conf_set(config, settings[i][0], settings[i][1], NULL, 0);
  rd_kafka_t* consumer = rd_kafka_new(RD_KAFKA_CONSUMER, config, NULL, 0);
  rd_kafka_topic_partition_list_t* topics = rd_kafka_topic_partition_list_new(1);
  rd_kafka_topic_partition_list_add(topics, "payments", RD_KAFKA_PARTITION_UA);
  rd_kafka_subscribe(consumer, topics);
  for (;;) {
    rd_kafka_message_t* message = rd_kafka_consumer_poll(consumer, 1000);
    if (message == NULL) continue;
    if (!message->err) {
      rd_kafka_commit_message(consumer, message, 0);
      printf("%.*s\n", (int)message->len, (const char*)message->payload);
      if (fflush(stdout) != 0) return 1;
    }
    rd_kafka_message_destroy(message);
  }
}
