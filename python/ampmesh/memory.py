"""Stored steps name these classes by this module."""

from .graph.memory import Listed, Memory

__all__ = ["Listed", "Memory"]
