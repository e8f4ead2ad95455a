"""Runs, tests and measures the microservices of benches/peers/microservices."""
