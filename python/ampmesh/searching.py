"""Stored steps name these classes by this module."""

from .apps.searching import Document, DocumentList, Documents, Passage, SearchResult, Table

__all__ = ["Document", "DocumentList", "Documents", "Passage", "SearchResult", "Table"]
