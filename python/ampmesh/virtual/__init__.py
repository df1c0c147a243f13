"""Runs unchanged agents in lock step with the simulator. It is private, and live agents never import it.

sim/python/README.md explains the design.
"""
