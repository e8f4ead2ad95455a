"""Started by benches/test-microservices."""
