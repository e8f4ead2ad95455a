"""The little of Redis' protocol that is needed to talk to one."""

from __future__ import annotations

import socket


def packed(*words: str) -> bytes:
    """A command as it goes over the wire."""
    lines = [f"*{len(words)}"]
    for word in words:
        lines += [f"${len(word.encode())}", word]
    return "\r\n".join([*lines, ""]).encode()


def ask(port: int, *words: str) -> str:
    """One command to the Redis on a port of this machine, and its answer: a line, or the text that a line announces."""
    with socket.create_connection(("127.0.0.1", port), timeout=10) as connection:
        connection.sendall(packed(*words))
        with connection.makefile("rb") as answer:
            line = answer.readline().decode().rstrip("\r\n")
            if line.startswith("-"):
                raise RuntimeError(f"Redis refuses {words[0]}: {line[1:]}")
            if line.startswith("$"):
                return answer.read(int(line[1:])).decode()
            return line[1:]
