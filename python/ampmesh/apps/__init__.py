"""The clients of applications: team answers, documents, sources and the task board."""
