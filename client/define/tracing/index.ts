/**
 * OpenTelemetry spans for handlers, LLM calls and waits, through the SDK that the agent's own program has registered.
 * Texts never pass a node. A span holds them only while both its process and its request consent.
 */
export { type ChatResult, isInInstrumentedLibrary, noteChatResult, openChatSpan } from './chat-span.ts';
export { findCallerSpan, openHandlerSpan, type TracedHandler } from './handler-span.ts';
export { readConsent, withdrawConsent } from './own-consent.ts';
export { hasSdk, textsKey } from './sdk.ts';
export { findParent } from './span.ts';
export { traceWait } from './wait-span.ts';
