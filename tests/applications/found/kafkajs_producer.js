// An idempotent producer on KafkaJS, with one record in flight.
const { Kafka } = require('kafkajs')
const { randomUUID } = require('node:crypto')
const { setTimeout } = require('node:timers/promises')

async function main() {
  const producer = new Kafka({ brokers: process.env.BOOTSTRAP_SERVERS.split(',') }).producer({ idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  for (let n = 0; ; n++) {
    const value = randomUUID()
    await producer.send({ topic: 'out', messages: [{ key: `key-${n % 10}`, value }] })
      .then(() => console.log(`sent ${value}`), error => console.error(`failed: ${error}`))
    await setTimeout(200)
  }
}

main()
