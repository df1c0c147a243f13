"""Typed skills and handlers, and calls to them."""
