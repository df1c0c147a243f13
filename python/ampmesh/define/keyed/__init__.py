"""Calls with a key, and their state."""
