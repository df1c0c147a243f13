/** The span `chat` of an LLM call, by OpenTelemetry's GenAI conventions. `python/ampmesh/define/tracing/chat_span.py` does the same. */
import type { TextConsent } from '../../calls/index.ts';
import { findActiveSpan, hasSdk } from './sdk.ts';
import { findParent, Span } from './span.ts';

export type MessagePart =
  | { readonly type: 'text'; readonly content: string }
  | { readonly type: 'tool_call'; readonly id: string; readonly name: string; readonly arguments: string };

export interface ChatRequest {
  readonly model: string;
  readonly system: string | undefined;
  readonly messages: readonly { readonly role: string; readonly content: string }[];
  /** The previous reply did not have the form that the program had asked for. */
  readonly isCorrection?: boolean;
}

export interface ChatResult {
  readonly model?: string | undefined;
  readonly tokens?: number | undefined;
  /** Those of `tokens` that the model has written. */
  readonly outputTokens?: number | undefined;
  readonly cost?: number | undefined;
  readonly text: string;
  readonly toolCalls?: readonly { readonly call: string; readonly name: string; readonly input: string }[];
  readonly isCutOff?: boolean | undefined;
}

/** The attributes with which instrumented LLM libraries and frameworks mark their spans. */
const instrumentedForm = /^(gen_ai|llm|ai|openinference)\./;

const toParts = (content: string): MessagePart[] => (content === '' ? [] : [{ type: 'text', content }]);

export function openChatSpan(
  { model, system, messages, isCorrection }: ChatRequest,
  traceparent: string | undefined,
  consent: TextConsent | undefined,
): Span | undefined {
  if (!hasSdk()) return undefined;

  const attributes = {
    'gen_ai.operation.name': 'chat',
    'gen_ai.provider.name': 'ampmesh',
    'gen_ai.request.model': model,
    'ampmesh.after_refused_reply': isCorrection || undefined,
  };
  const span = new Span({ name: `chat ${model}`, attributes, parent: findParent(traceparent), consent });
  span.show({
    'gen_ai.system_instructions': system === undefined ? undefined : toParts(system),
    'gen_ai.input.messages': messages.map(({ role, content }) => ({ role, parts: toParts(content) })),
  });
  return span;
}

export function noteChatResult(span: Span, result: ChatResult): void {
  const { model, tokens, outputTokens, cost, text, toolCalls = [], isCutOff } = result;
  // A call may leave the choice to its node.
  if (model !== undefined) span.rename(`chat ${model}`);
  span.set({
    'gen_ai.request.model': model,
    'gen_ai.response.model': model,
    // The bill has the sum, which the two must add up to.
    'gen_ai.usage.input_tokens': tokens && tokens - (outputTokens ?? 0),
    'gen_ai.usage.output_tokens': tokens && (outputTokens ?? 0),
    'ampmesh.cost': cost,
  });

  const calls = toolCalls.map(({ call, name, input }) => ({
    type: 'tool_call',
    id: call,
    name,
    arguments: input,
  }));
  const usual = calls.length > 0 ? 'tool_call' : 'stop';
  const reply = {
    role: 'assistant',
    parts: [...toParts(text), ...calls],
    finish_reason: isCutOff ? 'length' : usual,
  };
  span.show({ 'gen_ai.output.messages': [reply] });
}

/** Whether the running code is inside a span of an instrumented LLM library, which counts its own tokens. */
export function isInInstrumentedLibrary(): boolean {
  const attributes = findActiveSpan()?.attributes ?? {};
  return (
    !('ampmesh.handler' in attributes) && Object.keys(attributes).some((key) => instrumentedForm.test(key))
  );
}
