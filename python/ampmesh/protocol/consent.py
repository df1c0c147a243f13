"""A request's consent to texts in OpenTelemetry spans. protocol/calls/terms/consent.ts describes how it travels."""

CAUSES_FEATURE = "causes"
AUDIENCE_FEATURE = "has-audience"
SHOW_MARK = "amp/show"
