"""Where a plan runs and where it is captured."""

from dataclasses import dataclass
from enum import StrEnum


class Release(StrEnum):
    ZOOKEEPER_2 = "2.8.2"
    ZOOKEEPER_3 = "3.9.1"
    # The version in ../../pom.xml.
    KRAFT = "kraft"


@dataclass
class View:
    """A capture at one host."""

    # None is the host of the clients.
    broker: int | None
    # None is the start of the first client.
    begin: float | None

    @property
    def file(self) -> str:
        return f"broker-{self.broker}.pcap.zst" if self.broker else "client.pcap.zst"


@dataclass
class Environment:
    release: Release
    has_nat: bool
    # The clients' view comes first.
    views: list[View]

    def __str__(self) -> str:
        places = " and ".join(f"broker {view.broker}" if view.broker else "the client" for view in self.views)
        return f"{self.release}, {'NAT' if self.has_nat else 'direct'}, captured at {places}"
