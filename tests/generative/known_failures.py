"""The faults that are known and not fixed yet, by the kind of their violation. A run reports them, and still passes.

Delete a line with its fault. Never add one for a fault that a change has caused.
"""

KNOWN_FAILURES: dict[str, str] = {}
