#!/usr/bin/env python3
"""The clients of the tour `broker`: client.py HOST:PORT

They write one record, read it back, and look up a topic that does not exist.
"""

import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Message, Producer, TopicPartition

TOPIC = "greetings"
TIMEOUT_SECONDS = 30
# With a fixed time, the batch has the same bytes in each run.
TIMESTAMP_MS = 1767607200000


def write(address: str) -> None:
    producer = Producer({"bootstrap.servers": address, "client.id": "writer", "enable.idempotence": True})

    def report(error: KafkaError | None, message: Message) -> None:
        print("written:", error or f"offset {message.offset()}")

    producer.produce(TOPIC, b"hello", timestamp=TIMESTAMP_MS, on_delivery=report)
    producer.flush(TIMEOUT_SECONDS)


def read(address: str) -> None:
    # The library insists on a group id, but a consumer that is given its partition and offset joins no group.
    consumer = Consumer(
        {
            "bootstrap.servers": address,
            "client.id": "reader",
            "group.id": "unused",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "check.crcs": True,
        }
    )
    consumer.assign([TopicPartition(TOPIC, 0, OFFSET_BEGINNING)])
    while message := consumer.poll(TIMEOUT_SECONDS):
        if error := message.error():
            print("end:", error.name())
            break
        print(f"read: {message.value()!r} at offset {message.offset()}")
    consumer.close()


def look_up_missing_topic(address: str) -> None:
    client = Producer({"bootstrap.servers": address, "client.id": "lister", "allow.auto.create.topics": False})
    print("missing:", client.list_topics("missing", TIMEOUT_SECONDS).topics["missing"].error.name())


if __name__ == "__main__":
    write(sys.argv[1])
    read(sys.argv[1])
    look_up_missing_topic(sys.argv[1])
