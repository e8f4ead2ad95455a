"""Workloads with fixed steps and their own assertions."""
