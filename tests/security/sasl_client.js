// sasl_client.js BOOTSTRAP PASSWORD TOKEN: kafkajs logs in as alice with each mechanism, and is rejected with a wrong password.
const assert = require('assert');
const { Kafka, logLevel } = require('kafkajs');

const [bootstrap, password, token] = process.argv.slice(2);

async function listTopics(sasl) {
  const admin = new Kafka({ brokers: [bootstrap], sasl, logLevel: logLevel.NOTHING, retry: { retries: 0 }, connectionTimeout: 30000 }).admin();
  try {
    await admin.connect();
    return await admin.listTopics();
  } finally {
    await admin.disconnect();
  }
}

async function main() {
  for (const mechanism of ['plain', 'scram-sha-256', 'scram-sha-512']) {
    await listTopics({ mechanism, username: 'alice', password });
  }
  await listTopics({ mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: token }) });
  await assert.rejects(listTopics({ mechanism: 'plain', username: 'alice', password: 'wrong' }), /Invalid username or password/);
  console.log('passed');
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
