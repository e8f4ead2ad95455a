"""The generative tester: docs/development/generative-tester.md."""
