"""Encodes requests and decodes responses by the definitions, without kdissect, so that invalid values can be sent."""
import gzip
import json
import struct
from dataclasses import dataclass, replace
from functools import cache
from io import BytesIO
from pathlib import Path
from typing import Any

DEFINITIONS = Path(__file__).resolve().parents[3] / "src/protocol/schema/messages/api"
FORMATS = {"bool": ">?", "int8": ">b", "int16": ">h", "uint16": ">H", "int32": ">i", "int64": ">q", "float64": ">d",
           "uuid": "16s"}
Struct = dict[str, Any]


@dataclass(frozen=True)
class Field:
    name: str
    type: str
    fields: tuple["Field", ...] = ()
    flexible: bool = False
    nullable: bool = False
    default: Any = None

    def element(self) -> "Field":
        return replace(self, type=self.type[2:], nullable=False)


@cache
def definition(name: str) -> Struct:
    return json.loads((DEFINITIONS / f"{name}.json").read_text())


def is_among(version: int, versions: str) -> bool:
    bounds = versions.replace("+", "-32767").split("-")
    return versions != "none" and int(bounds[0]) <= version <= int(bounds[-1])


@cache
def layout(name: str, version: int) -> Field:
    """A version of a message, without its tagged fields."""
    def has(versions: str) -> bool:
        return is_among(version, versions)

    def field(source: Struct) -> Field:
        inner = source.get("fields") or common.get(source["type"].strip("[]"), [])
        fields = tuple(field(one) for one in inner if has(one["versions"]) and "tag" not in one)
        return Field(source["name"], source["type"], fields, has(message["flexibleVersions"]),
                     has(source.get("nullableVersions", "none")), source.get("default"))

    message = definition(name)
    common = {one["name"]: one["fields"] for one in message.get("commonStructs", [])}
    return field(message)


def default(field: Field) -> Any:
    if field.nullable:
        return None
    if field.type.startswith("[]"):
        return []
    if "int" in field.type:
        return int(str(field.default or 0), 0)
    return {"string": "", "bytes": b"", "uuid": bytes(16), "bool": False, "float64": 0.0}[field.type]


def uvarint(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7f | 0x80]) + uvarint(value >> 7)


def varint(value: int) -> bytes:
    return uvarint(value << 1 ^ value >> 63)


def encode(field: Field, value: Any) -> bytes:
    def length(count: int) -> bytes:
        return uvarint(count + 1) if field.flexible else struct.pack(">h" if field.type == "string" else ">i", count)

    if field.type in FORMATS:
        return struct.pack(FORMATS[field.type], value)
    if field.fields and not field.type.startswith("[]") or field.type == "request":
        if value is None:
            return b"\xff"
        parts = (encode(one, value[one.name] if one.name in value else default(one)) for one in field.fields)
        return b"\x01" * field.nullable + b"".join(parts) + b"\0" * field.flexible
    if value is None:
        return length(-1)
    if field.type.startswith("[]"):
        return length(len(value)) + b"".join(encode(field.element(), one) for one in value)
    if field.type == "records":
        value = b"".join(map(batch, value))
    content = value.encode() if isinstance(value, str) else value
    return length(len(content)) + content


def decode(field: Field, source: BytesIO) -> Any:
    def fixed(form: str) -> Any:
        return struct.unpack(form, source.read(struct.calcsize(form)))[0]

    def number() -> int:
        byte = fixed("B")
        return byte if byte < 0x80 else byte & 0x7f | number() << 7

    if field.type in FORMATS:
        return fixed(FORMATS[field.type])
    if field.fields and not field.type.startswith("[]"):
        if field.nullable and fixed("b") < 0:
            return None
        value = {one.name: decode(one, source) for one in field.fields}
        for _ in range(number() if field.flexible else 0):
            number()
            source.read(number())
        return value
    count = max(0, number() - 1 if field.flexible else fixed(">h" if field.type == "string" else ">i"))
    if field.type.startswith("[]"):
        return [decode(field.element(), source) for _ in range(count)]
    return source.read(count).decode() if field.type == "string" else source.read(count)


def crc32c(data: bytes) -> int:
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return crc ^ 0xffffffff


def xxh32(data: bytes) -> int:
    """xxHash of fewer than four bytes."""
    state = 374761393 + len(data)
    for byte in data:
        state = (state + byte * 374761393) % 2**32
        state = (state << 11 | state >> 21) * 2654435761 % 2**32
    for shift, factor in (15, 2246822519), (13, 3266489917), (16, 1):
        state = (state ^ state >> shift) * factor % 2**32
    return state


def lz4(data: bytes, descriptor: bytes = b"\x60\x40") -> bytes:
    """A frame with one stored block."""
    header = b"\x04\x22\x4d\x18" + descriptor + bytes([xxh32(descriptor) >> 8 & 0xff])
    return header + struct.pack("<I", len(data) | 1 << 31) + data + bytes(4)


# The number of the codec and the compression, by name.
CODECS = {
    "none": (0, lambda data: data),
    "gzip": (1, lambda data: gzip.compress(data, mtime=0)),
    "raw snappy": (2, lambda data: uvarint(len(data)) + bytes([60 << 2, len(data) - 1]) + data),
    "lz4": (3, lz4),
    "lz4, linked blocks": (3, lambda data: lz4(data, b"\x40\x40")),
    "lz4, reserved flag": (3, lambda data: lz4(data, b"\x62\x40")),
    "lz4, dictionary flag": (3, lambda data: lz4(data, b"\x61\x40")),
    "lz4, reserved size bit": (3, lambda data: lz4(data, b"\x60\x41")),
    "lz4, large blocks": (3, lambda data: lz4(data, b"\x60\x70")),
    "lz4, old header checksum": (3, lambda data: lz4(data)[:6] + b"\x1a" + lz4(data)[7:]),
    "lz4, two frames": (3, lambda data: lz4(data[:5]) + lz4(data[5:])),
    "lz4, skippable frame": (3, lambda data: b"\x50\x2a\x4d\x18" + bytes(4) + lz4(data)),
    "zstd": (4, lambda data: b"\x28\xb5\x2f\xfd\0\0" + (len(data) << 3 | 1).to_bytes(3, "little") + data),
}


def record(value: Struct) -> bytes:
    def sized(content: bytes | None) -> bytes:
        return varint(-1) if content is None else varint(len(content)) + content

    numbers = struct.pack("b", value["attributes"]) + varint(value["timestampDelta"]) + varint(value["offsetDelta"])
    header = sized(value["headerKey"]) + sized(b"1")
    return sized(numbers + sized(value["key"]) + sized(value["value"]) + varint(1) + header)


def batch(value: Struct) -> bytes:
    codec, compress = CODECS[value["codec"]]
    names = "lastOffsetDelta baseTimestamp maxTimestamp producerId producerEpoch baseSequence recordCount".split()
    covered = struct.pack(">hiqqqhii", value["attributes"] | codec, *(value[name] for name in names))
    covered += compress(b"".join(map(record, value["records"] or [])))
    start = value["baseOffset"], len(covered) + 9, value["partitionLeaderEpoch"], value["magic"], crc32c(covered)
    return struct.pack(">qiibI", *start) + covered


def fields_of(text: str) -> tuple[Field, ...]:
    return tuple(Field(*pair.split(":")) for pair in text.split())


RECORD = fields_of("attributes:int8 timestampDelta:int64 offsetDelta:int32 key:bytes value:bytes headerKey:bytes")
BATCHES = Field("", "[]Batch", fields_of(
    "baseOffset:int64 partitionLeaderEpoch:int32 magic:int8 attributes:flags codec:codec lastOffsetDelta:int32 "
    "baseTimestamp:int64 maxTimestamp:int64 producerId:int64 producerEpoch:int16 baseSequence:int32 recordCount:int32"
) + (Field("records", "[]Record", RECORD),))
