#!/usr/bin/env python3
"""Writes three batches to KAFKA_BOOTSTRAP_SERVERS with kafka-python, and prints the records from the beginning."""

import os
from itertools import islice

from kafka import KafkaConsumer, KafkaProducer, TopicPartition

TOPIC = "letters"
BATCHES = [[b"a", b"b"], [b"c"], [b"d", b"e", b"f"]]
TIMEOUT_SECONDS = 120


def write(address: str) -> None:
    # Only flush() ends a batch, however slow the machine is.
    producer = KafkaProducer(bootstrap_servers=address, linger_ms=60_000)
    for batch in BATCHES:
        results = [producer.send(TOPIC, value) for value in batch]
        producer.flush(TIMEOUT_SECONDS)
        for result in results:
            result.get(TIMEOUT_SECONDS)
    producer.close()


def read(address: str) -> None:
    consumer = KafkaConsumer(bootstrap_servers=address, consumer_timeout_ms=TIMEOUT_SECONDS * 1000)
    consumer.assign([TopicPartition(TOPIC, 0)])
    consumer.seek_to_beginning()
    for record in islice(consumer, sum(map(len, BATCHES))):
        print(record.offset, record.value.decode())
    consumer.close()


if __name__ == "__main__":
    write(os.environ["KAFKA_BOOTSTRAP_SERVERS"])
    read(os.environ["KAFKA_BOOTSTRAP_SERVERS"])
