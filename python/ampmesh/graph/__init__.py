"""The knowledge graph: claims, beliefs and traces."""
