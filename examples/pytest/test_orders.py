"""Tests an order service against faults. Install the wheel (docs/reference/pytest.md) and confluent-kafka, then run: pytest examples/pytest"""

from __future__ import annotations

import time

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition  # type: ignore[import]
from squall_kafka import Broker, Cluster  # type: ignore[import]

pytestmark = pytest.mark.squall_cluster(topics=["orders"])


class OrderService:
    """Stands for your application."""

    def __init__(self, bootstrap_servers: str) -> None:
        self._producer = Producer({"bootstrap.servers": bootstrap_servers, "client.id": "orders", "enable.idempotence": True})

    def place(self, order: str) -> None:
        """Returns when the order is stored."""
        errors: list[KafkaError | None] = []
        self._producer.produce("orders", order, on_delivery=lambda error, _: errors.append(error))
        self._producer.flush(60)
        if not errors or errors[0] is not None:
            raise RuntimeError(f"order {order} was not stored: {errors}")


def stored_orders(server: Broker | Cluster) -> list[str]:
    consumer = Consumer({"bootstrap.servers": server.bootstrap_servers, "client.id": "test", "group.id": "test",
                         "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 10})
    consumer.assign([TopicPartition("orders", 0, 0)])
    orders: list[str] = []
    deadline = time.monotonic() + 60
    try:
        while time.monotonic() < deadline:
            message = consumer.poll(1)
            if message is None:
                continue
            if message.error() is None:
                orders.append(message.value().decode())
            elif message.error().code() == KafkaError._PARTITION_EOF:  # noqa: SLF001
                return orders
    finally:
        consumer.close()
    pytest.fail("the end of the topic was not reached")


def test_an_order_is_stored(squall_broker: Broker) -> None:
    OrderService(squall_broker.bootstrap_servers).place("1")
    assert stored_orders(squall_broker) == ["1"]


def test_orders_survive_a_restart_of_the_leader(squall_cluster: Cluster) -> None:
    service = OrderService(squall_cluster.bootstrap_servers)
    service.place("1")
    old_leader = squall_cluster.leader("orders")
    fault = squall_cluster.inject(restart={"node": "leader(orders/0)", "for": "10m"})
    squall_cluster.wait_until(lambda: squall_cluster.leader("orders") != old_leader)
    service.place("2")
    squall_cluster.heal(fault["name"])
    assert stored_orders(squall_cluster) == ["1", "2"]


def test_a_lost_response_does_not_duplicate_an_order(squall_cluster: Cluster) -> None:
    service = OrderService(squall_cluster.bootstrap_servers)
    squall_cluster.inject(response_drop={"client_id": "orders", "api": "Produce", "nth": 2})
    for order in "123":
        service.place(order)
    impact = squall_cluster.impact()
    assert impact["faults"][0]["effects"] == 1
    assert impact["records_acked"] == 3
    assert stored_orders(squall_cluster) == ["1", "2", "3"]


@pytest.mark.squall_cluster("cluster.toml")
def test_a_rejected_order_is_reported(squall_cluster: Cluster) -> None:
    service = OrderService(squall_cluster.bootstrap_servers)
    squall_cluster.inject(request_error={"api": "Produce", "error": "MESSAGE_TOO_LARGE"})
    with pytest.raises(RuntimeError, match="MSG_SIZE_TOO_LARGE"):
        service.place("1")
    service.place("2")
    assert stored_orders(squall_cluster) == ["2"]
