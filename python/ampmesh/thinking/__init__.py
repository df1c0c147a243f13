"""Deadlines and budgets of handlers that ask an LLM."""
