"""The grid under test, and the outside services that it talks to."""
