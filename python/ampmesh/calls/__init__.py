"""Both ends of a call: values, streams, flow control, the choice of a replica, and recovery."""
