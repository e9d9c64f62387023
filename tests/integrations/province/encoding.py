"""Encodes a record's JSON form as protobuf, for the services' drivers."""

import base64
import re

from harness import ROOT, Json

from licences import field

_SCHEMA = re.sub(r"//.*", "", (ROOT / "proto/muniment/v1/record.proto").read_text())
# The number and the type of each message's fields.
_MESSAGES = {
    message: {name: (int(number), kind) for kind, name, number in re.findall(r"(\w+) (\w+) = (\d+);", fields)}
    for message, fields in re.findall(r"(?ms)^message (\w+) \{(.*?)^\}", _SCHEMA)
}
_ENUM_VALUES = {name: int(number) for name, number in re.findall(r"\b([A-Z_]+) = (\d+);", _SCHEMA)}


def encode(values: Json, message: str = "Record") -> bytes:
    encoded = b""
    for name, value in values.items():
        number, kind = _MESSAGES[message][name]
        for one in value if isinstance(value, list) else [value]:
            if kind in _MESSAGES:
                one = encode(one, kind)
            elif kind == "bytes":
                one = base64.b64decode(one)
            elif kind[0].isupper():
                one = _ENUM_VALUES[one]
            encoded += field(number, one)
    return encoded
