// relay.js BOOTSTRAP FLAW: copies "input" to "output" at least once. FLAW is none, slow (its first batch blocks the event loop for
// longer than the session timeout) or careless (it retries without idempotence).
const { Kafka, CompressionTypes, logLevel } = require('kafkajs');

async function main() {
  const careless = process.argv[3] === 'careless';
  let slow = process.argv[3] === 'slow';
  const kafka = new Kafka({ brokers: process.argv[2].split(','), logLevel: logLevel.WARN, retry: { retries: 20, maxRetryTime: 1000 } });
  const producer = kafka.producer(careless ? {} : { idempotent: true, maxInFlightRequests: 1 });
  const consumer = kafka.consumer({ groupId: 'relay', sessionTimeout: slow ? 4000 : 30000, heartbeatInterval: 500, maxWaitTimeInMs: 200 });
  await producer.connect();
  await consumer.subscribe({ topic: 'input', fromBeginning: true });
  await consumer.run({
    eachBatch: async ({ batch }) => {
      if (slow) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 7000);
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
