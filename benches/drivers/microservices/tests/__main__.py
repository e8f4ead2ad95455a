"""Runs all tests on one stack, because starting it takes longer than most of them."""

import sys
import unittest

from ..stack import running_stack
from .faults import Faults
from .rules import Rules

with running_stack() as stack:
    Rules.side = Faults.side = stack
    if not unittest.main(exit=False, verbosity=2, failfast=True).result.wasSuccessful():
        stack.print_logs()
        sys.exit(1)
