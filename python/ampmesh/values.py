"""Stored steps name these classes by this module."""

from .calls.values import FileData

__all__ = ["FileData"]
