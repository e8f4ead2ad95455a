"""The measurements and the text of docs/reference/performance.md."""
