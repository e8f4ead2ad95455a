"""The parts of scripts/recovery-drill."""
