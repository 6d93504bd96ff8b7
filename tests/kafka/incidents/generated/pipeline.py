"""A pipeline with librdkafka, which writes an invoice for each order. `java/Invoicing.java` does the same.

It works in rounds. A round begins with a record, and ends after a time or before a rebalance. Its end commits
the transaction or flushes the producer, and then commits the offsets unless that is done otherwise.
"""

import itertools
import time
from collections.abc import Callable
from typing import Any

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from clients import Settings
from plan import Commits, Group


class Invoicing:
    def __init__(
        self, note: Callable[..., None], group: Group, mark: int, output: str, reading: Settings, writing: Settings
    ) -> None:
        assert group.pipeline
        self.note = note
        self.group = group
        self.pipeline = group.pipeline
        self.output = output
        self.names = (f"{mark}.{number}" for number in itertools.count())
        self.consumer = Consumer(reading)
        self.producer = Producer(writing)
        # The orders of the current round.
        self.orders: list[Any] = []
        self.deadline = 0.0
        # The producer was fenced, or failed for good in another way.
        self.is_broken = False

    def start(self, topic: str) -> None:
        if self.pipeline.is_transactional:
            self.producer.init_transactions()
        self.consumer.subscribe([topic], on_revoke=lambda *_: self._end_round(), on_lost=lambda *_: self._abort())

    def step(self) -> None:
        order: Any = self.consumer.poll(0.05)
        self.producer.poll(0)
        if order is not None:
            if order.error():
                raise KafkaException(order.error())
            self._process(order)
        if time.time() >= self.deadline:
            self._end_round()

    def close(self) -> None:
        self._end_round()
        self.consumer.close()

    def _process(self, order: Any) -> None:
        self.note("got", partition=order.partition(), offset=order.offset())
        time.sleep(self.group.processing)
        self.note("processed", partition=order.partition(), offset=order.offset())
        name = f"{next(self.names)}<{order.value().split()[0].decode()}"

        def delivered(error: object, invoice: Any) -> None:
            if error:
                self.note("failed", record=name, text=repr(error)[:200])
            elif invoice.offset() is not None:
                place = {"topic": self.output, "partition": invoice.partition(), "offset": invoice.offset()}
                self.note("acknowledged", record=name, **place)

        self.orders.append(order)
        try:
            if len(self.orders) == 1:
                self.deadline = time.time() + self.pipeline.round_seconds
                if self.pipeline.is_transactional:
                    self.producer.begin_transaction()
            self.note("sent", record=name)
            # With 0, the library takes the current time.
            timestamp = order.timestamp()[1] if self.pipeline.keeps_timestamps else 0
            value = f"{name} ".ljust(200, "-")
            self.producer.produce(self.output, value, order.key(), on_delivery=delivered, timestamp=timestamp)
        except KafkaException as error:
            self._fail(error)

    def _end_round(self) -> None:
        if not self.orders:
            return
        last = {order.partition(): order for order in self.orders}.values()
        offsets = [TopicPartition(order.topic(), order.partition(), order.offset() + 1) for order in last]
        try:
            if self.group.commits == Commits.IN_TRANSACTION:
                self.producer.send_offsets_to_transaction(offsets, self.consumer.consumer_group_metadata())
            if self.pipeline.is_transactional:
                self.producer.commit_transaction()
                self.note("transaction", text="committed")
            else:
                self.producer.flush()
        except KafkaException as error:
            self._fail(error)
            return
        self.orders = []
        if self.group.commits == Commits.EACH:
            self.consumer.commit(offsets=offsets, asynchronous=False)
        if self.group.commits != Commits.AUTO:
            for each in offsets:
                self.note("committed", partition=each.partition, offset=each.offset)

    def _fail(self, error: KafkaException) -> None:
        """Aborts the round, and goes back to its first orders."""
        self.note("error", text=repr(error)[:200])
        first = {order.partition(): order for order in reversed(self.orders)}
        self._abort()
        for each in self.consumer.assignment():
            if each.partition in first and not self.is_broken:
                self.note("rewound", partition=each.partition, offset=first[each.partition].offset())
                self.consumer.seek(TopicPartition(each.topic, each.partition, first[each.partition].offset()))

    def _abort(self) -> None:
        orders, self.orders = self.orders, []
        if not orders or not self.pipeline.is_transactional:
            return
        try:
            self.producer.abort_transaction()
            self.note("transaction", text="aborted")
        except KafkaException as error:
            self.note("error", text=repr(error)[:200])
            self.is_broken = True
