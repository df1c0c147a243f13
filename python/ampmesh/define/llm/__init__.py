"""An agent's LLM calls, with their budget and their log."""
