// relay.js BOOTSTRAP FLAW: copies "input" to "output" at least once. FLAW is none, or careless: its first batch takes longer than the
// session timeout, and it retries without idempotence.
const { Kafka, CompressionTypes, logLevel } = require('kafkajs');

async function main() {
  const careless = process.argv[3] === 'careless';
  const kafka = new Kafka({ brokers: process.argv[2].split(','), logLevel: logLevel.WARN, retry: { retries: 20, maxRetryTime: 1000 } });
  const producer = kafka.producer(careless ? {} : { idempotent: true, maxInFlightRequests: 1 });
  const consumer = kafka.consumer({ groupId: 'relay', sessionTimeout: careless ? 4000 : 30000, heartbeatInterval: 500, maxWaitTimeInMs: 200 });
  await producer.connect();
  await consumer.subscribe({ topic: 'input', fromBeginning: true });
  let slow = careless;
  await consumer.run({
    eachBatch: async ({ batch }) => {
      if (slow) await new Promise((resolve) => setTimeout(resolve, 7000));
      slow = false;
      const messages = batch.messages.map(({ key, value }) => ({ key, value, partition: batch.partition }));
      await producer.send({ topic: 'output', compression: CompressionTypes.GZIP, messages });
    },
  });
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
