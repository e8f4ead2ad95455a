"""As many people on one Redis as `grid load` has on the grid: each asks again as soon as it is answered.

    redis_load.py PORT hold|bid PEOPLE SECONDS [WORD…]

The words, such as `WAIT 1 0`, are a second command that follows each request in the same packet; an answer is whole
when both are answered. Says what came of it in one line of JSON.

One thread, one loop over bare file descriptors: an answer costs two calls of the system and little else.
"""

from __future__ import annotations

import itertools
import json
import os
import select
import socket
import sys
import time
import uuid
from array import array
from dataclasses import dataclass

from resp import ask, packed

HOLD_SECONDS = 300
# Where the next number goes: as long as the number, so that the lengths before the words are true.
NUMBER = "0" * 12
ANSWER_TIMEOUT_S = 30
# A bid counts if it is higher than the last: what a Redis can do at one key without another word between the two.
BID = """
local highest = redis.call('HGET', KEYS[1], 'amount')
if highest and tonumber(ARGV[1]) <= tonumber(highest) then return 0 end
redis.call('HSET', KEYS[1], 'amount', ARGV[1], 'bidder', ARGV[2])
return 1
"""


@dataclass
class Person:
    """A connection, what it asks, and where the next seat or amount comes from."""

    request: bytes
    numbers: itertools.count[int]
    asked_at: float = 0.0
    lines_left: int = 0


def people(port: int, work: str, count: int, confirmation: list[str]) -> dict[int, Person]:
    run = uuid.uuid4()
    seats = itertools.count(1)
    script = ask(port, "SCRIPT", "LOAD", BID)
    everybody = {}
    for number in range(count):
        who = str(uuid.uuid4())
        if work == "hold":
            words = ["SET", f"seat:{run}:{NUMBER}", who, "NX", "EX", str(HOLD_SECONDS)]
            numbers = seats
        else:
            # Each on an auction of their own, so that every bid is accepted: a refusal would cost Redis no more than a
            # look, while the grid replicates it like everything else.
            words = ["EVALSHA", script, "1", f"auction:{run}:{number}", NUMBER, who]
            numbers = itertools.count(1)
        request = packed(*words).replace(NUMBER.encode(), b"%012d")
        if confirmation:
            request += packed(*confirmation)
        connection = socket.create_connection(("127.0.0.1", port))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        everybody[connection.detach()] = Person(request, numbers)
    return everybody


def load(everybody: dict[int, Person], seconds: float, lines: int) -> dict[str, float]:
    """Lets everybody ask for so many seconds; each answer has so many lines."""
    waiting = select.epoll()
    latencies = array("d")
    accepted = 0
    now = time.perf_counter
    start = now()
    end = start + seconds
    for descriptor, person in everybody.items():
        waiting.register(descriptor, select.EPOLLIN)
        person.asked_at, person.lines_left = now(), lines
        os.write(descriptor, person.request % next(person.numbers))
    last, busy = start, len(everybody)
    while busy:
        ready = waiting.poll(ANSWER_TIMEOUT_S)
        if not ready:
            sys.exit("Redis does not answer")
        for descriptor, _ in ready:
            heard = os.read(descriptor, 4096)
            person = everybody[descriptor]
            if person.lines_left == lines:
                # What the request itself came to is in the first line: OK or 1; nothing or 0 is a refusal.
                if heard.startswith((b"+OK", b":1")):
                    accepted += 1
                elif not heard.startswith((b"$-1", b":0")):
                    sys.exit(f"Redis says {heard!r}")
            person.lines_left -= heard.count(b"\n")
            if person.lines_left:
                continue
            last = now()
            latencies.append(last - person.asked_at)
            if last < end:
                person.asked_at, person.lines_left = last, lines
                os.write(descriptor, person.request % next(person.numbers))
            else:
                busy -= 1
    ordered = sorted(latencies)
    return {
        "requests": len(ordered),
        "accepted": accepted,
        "seconds": last - start,
        "p50_ms": ordered[len(ordered) // 2] * 1e3,
        "p99_ms": ordered[len(ordered) * 99 // 100] * 1e3,
    }


def main() -> None:
    port, work, count, seconds, *confirmation = sys.argv[1:]
    # WAITAOF answers with a list of two numbers, whose length is a line too.
    lines = 1 + {"": 0, "WAIT": 1, "WAITAOF": 3}[confirmation[0] if confirmation else ""]
    everybody = people(int(port), work, int(count), confirmation)
    print(json.dumps(load(everybody, float(seconds), lines)), flush=True)


if __name__ == "__main__":
    main()
