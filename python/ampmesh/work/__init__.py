"""Tasks and offers."""
