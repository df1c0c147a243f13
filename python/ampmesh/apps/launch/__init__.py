"""Starting and stopping agents and private nodes."""
