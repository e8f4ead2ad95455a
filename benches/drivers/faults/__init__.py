"""A grid under load, for benches/measure-faults and scripts/upgrade-drill."""
