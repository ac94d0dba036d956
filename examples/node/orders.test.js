// Tests a producer against broker faults. Run `npm install && npm test` with squall on the PATH.
const assert = require("node:assert/strict");
const test = require("node:test");
const { Kafka, logLevel } = require("kafkajs");
const { withCluster } = require("./squall");

// Without idempotence, the lost response fails its test with retry_duplicates.
for (const fault of ["crash node=leader(orders/0) for=1s", "response_drop client_id=orders api=Produce"]) {
  test(`orders survive ${fault}`, () =>
    withCluster(`${__dirname}/cluster.toml`, async ({ brokers, ctl }) => {
      const kafka = new Kafka({ clientId: "orders", brokers, logLevel: logLevel.NOTHING });
      const producer = kafka.producer({ idempotent: true, retry: { retries: 60, maxRetryTime: 1000 } });
      const place = (value) => producer.send({ topic: "orders", messages: [{ value }] });
      await producer.connect();
      try {
        await place("1");
        await ctl(`inject ${fault}`);
        const [stored] = await place("2");
        assert.equal(stored.baseOffset, "1");
      } finally {
        await producer.disconnect();
      }
    }));
}
