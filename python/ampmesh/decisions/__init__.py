"""Votes and approvals."""
