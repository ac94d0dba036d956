"""Forwards orders. Lossy: automatic commits include the order that the handler is still sending."""

import asyncio
import os

from kstreams import ConsumerRecord, ProducerSettings, Send, Stream, create_engine
from kstreams.backends.kafka import Kafka
from kstreams.consts import StreamErrorPolicy

FIXED = os.environ["FIXED"] == "true"
engine = create_engine(backend=Kafka(bootstrap_servers=os.environ["BOOTSTRAP_SERVERS"].split(",")),
                       producer_settings=ProducerSettings(acks="all"))


@engine.stream("orders", group_id="relay", auto_offset_reset="earliest", enable_auto_commit=not FIXED,
               error_policy=StreamErrorPolicy.STOP_APPLICATION)
async def relay(order: ConsumerRecord, stream: Stream, send: Send):
    await send("receipts", key=order.key, value=order.value)
    if FIXED:
        await stream.commit()


async def main():
    await engine.start()
    if "NO_WATCHDOG" in os.environ:
        await asyncio.Event().wait()
    await asyncio.gather(*engine.streams_to_tasks.values())  # the engine ignores an error at the start of a stream


asyncio.run(main())
