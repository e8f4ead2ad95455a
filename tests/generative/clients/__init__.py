"""The shipped clients as processes that the tester steers, and a faulty network for them."""
