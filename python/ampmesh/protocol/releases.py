"""This release, and the oldest one whose nodes it can use."""

RELEASE = "0.13.0"
OLDEST_RELEASE = "0.12.0"
BASELINE_FEATURE = "chains"
"""The oldest release does not state its number in a `welcome`, but it is the first with this feature."""
