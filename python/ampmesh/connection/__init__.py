"""The socket, reconnection, keys and files."""
