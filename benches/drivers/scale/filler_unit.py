"""Assembles the unit that fills the grid, so that the benchmark needs no WebAssembly compiler.

Its entity type `item` has four handlers:
  fill      writes rows of random text, with five bits of entropy in a byte, and returns their checksum
  checksum  reads the rows, and returns their checksum
  set, get  store the input as the state, and return the state
"""

from __future__ import annotations

import json

ROWS = 48
TEXT_BYTES = 1000
ROW = b'{"text":"' + b" " * TEXT_BYTES + b'"}'
TEXT_OFFSET = ROW.index(b" ")
BUFFER_ADDRESS = 32768
# Knuth's linear congruential generator.
MULTIPLIER, INCREMENT = 6364136223846793005, 1442695040888963407

I32, I64 = b"\x7f", b"\x7e"
LOOP, IF, END, REPEAT_IF, DROP = b"\x03\x40", b"\x04\x40", b"\x0b", b"\x0d\x00", b"\x1a"
I32_EQ, I32_LT, I32_ADD = b"\x46", b"\x49", b"\x6a"
ADD, MUL, AND, XOR, SHIFT_RIGHT = b"\x7c", b"\x7e", b"\x83", b"\x85", b"\x88"
LOAD, STORE = b"\x29\x00\x00", b"\x37\x00\x00"
# The numbers of parameters and results.
IMPORTS = {"put": (4, 0), "get": (2, 1), "input": (0, 1), "random": (0, 1), "read": (1, 0), "reply": (2, 0)}
EXPORTS = {"spacegrid_describe": (0, 0), "spacegrid_call": (2, 0)}
# The second parameter and the locals of `spacegrid_call`.
HANDLER, ADDRESS, SEED, CHECKSUM = 1, 2, 3, 4


def leb128(value: int) -> bytes:
    """Encodes a non-negative number so that it reads the same signed and unsigned."""
    encoded = bytearray()
    while value >= 0x40:
        encoded.append(0x80 | value & 0x7F)
        value >>= 7
    return bytes([*encoded, value])


def with_length(content: bytes) -> bytes:
    return leb128(len(content)) + content


def i32(value: int) -> bytes:
    return b"\x41" + leb128(value)


def i64(value: int) -> bytes:
    return b"\x42" + leb128(value)


def local(index: int) -> bytes:
    return bytes([0x20, index])


def assign(index: int, value: bytes) -> bytes:
    return value + bytes([0x21, index])


def call(name: str, *arguments: bytes) -> bytes:
    return b"".join(arguments) + bytes([0x10, list(IMPORTS).index(name)])


def as_text(index: int) -> bytes:
    """Maps a local to eight characters from `]` to `|`, which JSON does not escape."""
    mixed = local(index) + local(index) + i64(35) + SHIFT_RIGHT + XOR
    return mixed + i64(0x1F1F1F1F1F1F1F1F) + AND + i64(0x5D5D5D5D5D5D5D5D) + ADD


def sum_row(before_each_word: bytes = b"") -> bytes:
    """Adds the text of the row at address 0 to the checksum."""
    add = assign(CHECKSUM, local(CHECKSUM) + i64(MULTIPLIER) + MUL + local(ADDRESS) + LOAD + ADD)
    advance = assign(ADDRESS, local(ADDRESS) + i32(8) + I32_ADD)
    has_more = local(ADDRESS) + i32(TEXT_OFFSET + TEXT_BYTES) + I32_LT
    return assign(ADDRESS, i32(TEXT_OFFSET)) + LOOP + before_each_word + add + advance + has_more + REPEAT_IF + END


def constant(memory: bytearray, content: bytes) -> bytes:
    """Appends to the initial memory. Returns code that pushes the address and the length."""
    address = len(memory)
    memory.extend(content)
    return i32(address) + i32(len(content))


def handlers(memory: bytearray) -> dict[tuple[str, str], bytes]:
    row = constant(memory, ROW)
    keys = [constant(memory, b"rows/%02d" % number) for number in range(ROWS)]
    buffer, state_key = i32(BUFFER_ADDRESS), i32(0) + i32(0)
    reply_checksum = i32(len(memory) + len('{"sum":"')) + as_text(CHECKSUM) + STORE
    reply_checksum += call("reply", constant(memory, b'{"sum":"12345678"}'))
    seed = call("random") + DROP + call("read", buffer) + assign(SEED, buffer + LOAD)
    generate = assign(SEED, local(SEED) + i64(MULTIPLIER) + MUL + i64(INCREMENT) + ADD)
    generate += local(ADDRESS) + as_text(SEED) + STORE
    write_rows = b"".join(sum_row(generate) + call("put", key, row) for key in keys)
    read_rows = b"".join(call("get", key) + DROP + call("read", i32(0)) + sum_row() for key in keys)
    return {
        ("command", "fill"): seed + write_rows + reply_checksum,
        ("query", "checksum"): read_rows + reply_checksum,
        ("command", "set"): call("put", state_key, buffer, call("input"), call("read", buffer)),
        ("query", "get"): call("reply", buffer, call("get", state_key), call("read", buffer)),
    }


def assemble(unit: str) -> bytes:
    memory = bytearray()
    code = handlers(memory)
    items = [{"kind": kind, "name": name, "roles": ["anyone"]} for kind, name in code]
    entity = {"name": "item", "state_version": 1, "items": [*items, {"kind": "collection", "name": "rows"}]}
    describe = call("reply", constant(memory, json.dumps({"name": unit, "entities": [entity]}).encode()))
    dispatch = b"".join(local(HANDLER) + i32(at) + I32_EQ + IF + body + END for at, body in enumerate(code.values()))
    # Each function has a type of its own, under the same index.
    signatures = IMPORTS | EXPORTS
    functions = {name: with_length(name.encode()) + bytes([0, at]) for at, name in enumerate(signatures)}
    sections = {
        1: [b"\x60" + b"".join(with_length(I32 * count) for count in counts) for counts in signatures.values()],
        2: [with_length(b"spacegrid_v1") + functions[name] for name in IMPORTS],
        3: [leb128(at) for at in range(len(IMPORTS), len(signatures))],
        5: [b"\x00\x01"],  # one page of memory
        7: [with_length(b"memory") + b"\x02\x00", *(functions[name] for name in EXPORTS)],
        10: [with_length(b"\x00" + describe + END), with_length(b"\x02\x01" + I32 + b"\x02" + I64 + dispatch + END)],
        11: [b"\x00" + i32(0) + END + with_length(bytes(memory))],
    }
    encoded = (bytes([kind]) + with_length(leb128(len(parts)) + b"".join(parts)) for kind, parts in sections.items())
    return b"\0asm\1\0\0\0" + b"".join(encoded)
