"""Stored steps name these classes by this module."""

from .decisions.votes import Ballot, ByVoter, CastBallots, Decision

__all__ = ["Ballot", "ByVoter", "CastBallots", "Decision"]
