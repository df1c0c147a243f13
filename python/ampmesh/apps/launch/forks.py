"""Keeps the signal handlers of an agent's process out of forked children, such as those of a process pool."""

import os
import signal
import threading
from functools import cache


@cache
def keep_signals_from_forks() -> None:
    """Resets signals in a forked child, which would otherwise ignore SIGTERM and wake the agent's event loop."""
    if not hasattr(os, "register_at_fork"):
        return
    forking = threading.local()

    # A pool can terminate a child before that has run its first line.
    def block() -> None:
        forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM, signal.SIGINT})

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, forking.mask)

    def reset() -> None:
        # Reset only in a direct child. The child's own children inherit the signal handlers that it sets up.
        if os.getppid() == agent_pid:
            signal.set_wakeup_fd(-1)
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
        unblock()

    agent_pid = os.getpid()
    os.register_at_fork(before=block, after_in_parent=unblock, after_in_child=reset)
