// secured_clients.js SETTINGS_FILE USER...: kafkajs clients for cluster_test.py, which describes the commands on standard input.
const assert = require('assert');
const fs = require('fs');
const readline = require('readline');
const { Kafka, Partitioners, logLevel } = require('kafkajs');

const [settingsFile, ...names] = process.argv.slice(2);
const settings = JSON.parse(fs.readFileSync(settingsFile));
const topic = 'orders';
const partitions = [0, 1, 2];
const retry = { retries: 1000, initialRetryTime: 100, maxRetryTime: 300 };

async function connect(user) {
  const { brokers, ssl, sasl, token } = settings[user];
  const login = token ? { ...sasl, oauthBearerProvider: async () => ({ value: token }) } : sasl;
  const kafka = new Kafka({ brokers, ssl, sasl: login, retry, logLevel: logLevel.NOTHING, connectionTimeout: 30000 });
  const name = `${user}-kafkajs`;
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, retry });
  const consumer = kafka.consumer({ groupId: name, maxWaitTimeInMs: 500, retry });
  await Promise.all([producer.connect(), consumer.connect()]);
  return { name, producer, consumer, seen: new Set() };
}

async function join(name) {
  const user = await connect(name);
  await user.consumer.subscribe({ topic, fromBeginning: true });
  await user.consumer.run({ eachMessage: async ({ partition, message }) => user.seen.add(`${partition} ${message.value}`) });
  return user;
}

async function exchange(user, round) {
  const value = `${user.name} ${round}`;
  await user.producer.send({ topic, messages: partitions.map((partition) => ({ partition, value })) });
  while (!partitions.every((partition) => user.seen.has(`${partition} ${value}`))) {
    await new Promise((resolve) => { setTimeout(resolve, 20); });
  }
}

async function expectDenials(name) {
  const user = await connect(name);
  await assert.rejects(user.producer.send({ topic, messages: [{ value: user.name }] }), /Topic authorization failed/);
  await assert.rejects(user.consumer.subscribe({ topic }), /Topic authorization failed/);
}

async function main() {
  let users;
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [command, argument] = line.split(' ');
    if (command === 'denied') {
      await expectDenials(argument);
    } else {
      users = users || await Promise.all(names.map(join));
      await Promise.all(users.map((user) => exchange(user, argument)));
    }
    console.log('done');
  }
  process.exit(0);
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
