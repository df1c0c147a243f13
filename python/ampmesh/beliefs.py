"""Stored steps name these classes by this module."""

from .graph.beliefs import Belief, BeliefChange, BeliefWatch, HeldValue

__all__ = ["Belief", "BeliefChange", "BeliefWatch", "HeldValue"]
