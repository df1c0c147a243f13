"""OpenTelemetry spans through the SDK that the agent's own program has registered, as in client/define/tracing/."""
