"""The operations that a scenario needs from either architecture."""

from __future__ import annotations

from collections import Counter
from typing import Protocol


class Side(Protocol):
    name: str
    urls: list[str]
    # Point the load generator at this side.
    load_options: list[str]

    def components(self) -> dict[str, list[int]]:
        """The process ID of each server, by kind."""

    def settle(self) -> None:
        """Waits until all servers are up, and all asynchronous work is done."""

    def leader(self, event: str) -> list[int]:
        """The server that decides about the event's seats."""

    def order_logic(self) -> list[int]:
        """Every process that runs the code for purchases."""

    def restart_rolling(self) -> None:
        """Restarts the processes that handle holds, one at a time."""

    def tickets_by_section(self, reference: str) -> Counter[str]:
        """An ad-hoc query: the tickets with this payment reference."""
