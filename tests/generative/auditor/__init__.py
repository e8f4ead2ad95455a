"""The invariants. The auditor sees only replies, SQL, emails and the providers' records."""
