"""Stored steps name these classes by this module."""

from .apps.asking import Answer, Budget

__all__ = ["Answer", "Budget"]
