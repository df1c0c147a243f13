"""The recorded steps of a durable run."""
