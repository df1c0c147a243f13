"""An auction's state machine and its rules."""
