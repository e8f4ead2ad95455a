"""Converts Python values to the protocol's JSON."""

import json
import math
import re
import secrets
from collections.abc import Mapping
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Any, TypeAlias
from uuid import UUID

Message: TypeAlias = dict[str, Any]
Duration: TypeAlias = float | timedelta

# `json` cannot write a Decimal as a number. It is written as a marked string, whose quotes are then removed.
NUMBER_MARK = secrets.token_hex(16)
MARKED_NUMBER = re.compile(f'"{NUMBER_MARK}([^"]+)"')


def to_json(value: object) -> object:
    if isinstance(value, Decimal):
        if not value.is_finite():
            raise ValueError("JSON has no NaN or infinity")
        return f"{NUMBER_MARK}{value}"
    if isinstance(value, datetime):
        if value.utcoffset() is None:
            raise ValueError("a datetime needs a time zone, as in datetime.now(UTC)")
        return value.isoformat()
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, Mapping):
        return dict(value)
    raise TypeError(f"{type(value).__name__} is not JSON: convert it to a dict, list, string or number")


ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=to_json)


def encode(message: Message) -> bytes:
    text = ENCODER.encode(message)
    return (MARKED_NUMBER.sub(r"\1", text) if NUMBER_MARK in text else text).encode()


def present(**fields: object) -> Message:
    """The fields that are not None."""
    return {name: value for name, value in fields.items() if value is not None}


def seconds(duration: Duration) -> float:
    value = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not hasattr(value, "__float__"):
        raise TypeError(f"a duration must be a number of seconds or a timedelta, not {value!r}")
    if not value >= 0:
        raise ValueError(f"a duration must be 0 seconds or more, not {value}")
    return value


def delay_ms(delay: Duration) -> int | None:
    if seconds(delay) == math.inf:
        raise ValueError("a delay must be finite")
    return math.ceil(seconds(delay) * 1000) or None


def milliseconds(duration: Duration | None) -> int | None:
    """Converts a lifetime or a lease. Rounds up, because 0 means no expiry in the protocol."""
    if duration is None:
        return None
    value = seconds(duration)
    if value == 0:
        raise ValueError("a ttl or lease must be longer than 0 seconds; for no expiry, pass ttl=math.inf")
    return 0 if value == math.inf else math.ceil(value * 1000)
