"""A recipe for each call, by feature. Recipes say who calls with what; the auditor alone judges the result."""
