"""Stored steps name these classes by this module."""

from .define.directory import HasDid, Peer, Replica

__all__ = ["HasDid", "Peer", "Replica"]
