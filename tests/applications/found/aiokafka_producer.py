"""An idempotent producer on aiokafka that reports a failed record and goes on."""

import asyncio
import os
import uuid

from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError


async def main():
    async with AIOKafkaProducer(bootstrap_servers=os.environ["BOOTSTRAP_SERVERS"], enable_idempotence=True, request_timeout_ms=5000) as client:
        while True:
            value = str(uuid.uuid4())
            try:
                await client.send_and_wait("out", value.encode())
                print(f"sent {value}")
            except KafkaError as error:
                print(f"failed: {error!r}")
            await asyncio.sleep(0.2)


asyncio.run(main())
