"""Counts orders in a table, and forwards them. Lossy: acks=1."""

import os
import threading
import time

import faust

app = faust.App("counter", broker=[f"kafka://{broker}" for broker in os.environ["BOOTSTRAP_SERVERS"].split(",")],
                topic_partitions=3, topic_replication_factor=3, datadir=os.environ["SQUALL_SCRATCH"],
                producer_acks=-1 if os.environ["FIXED"] == "true" else 1)
counts = app.Table("counts", default=int)
receipts = app.topic("receipts")


@app.agent(app.topic("orders"))
async def count(orders):
    async for order in orders:
        counts[order["key"]] += 1
        delivery = await receipts.send(key=order["key"], value=order)
        await delivery


def exit_if_stuck():
    """Faust can hang in a rebalance after an error of the coordinator, and in its shutdown after a crash."""
    waited = 0
    while waited < 60:
        time.sleep(5)
        waited = waited + 5 if app.rebalancing or app.should_stop else 0
    os._exit(1)


async def stop_fetching():
    """After a recovery, Faust seeks while it fetches, and can skip records. It resumes fetching by itself after the seek."""
    app.consumer.stop_flow()


if "NO_WATCHDOG" not in os.environ:
    threading.Thread(target=exit_if_stuck, daemon=True).start()
if "FETCH_WHILE_SEEKING" not in os.environ:
    counts.on_recover(stop_fetching)
app.main()
