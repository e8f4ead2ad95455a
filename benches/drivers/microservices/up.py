"""Runs the microservices until Ctrl-C."""

import signal
from contextlib import suppress

from .stack import running_stack

with suppress(KeyboardInterrupt), running_stack() as stack:
    print(f"The microservices are ready. Their logs and data are in {stack.directory}, until Ctrl-C.")
    print(f"Sell tickets:  grid --url {','.join(stack.urls)} load sales --seat-map-age --no-check", flush=True)
    signal.pause()
