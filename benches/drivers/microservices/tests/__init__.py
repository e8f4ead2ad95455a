"""Started by scripts/test-microservices."""
