/** Applies a request's consent to the spans of frameworks, most of which record prompts by default. */
import type { Attributes, Context } from '@opentelemetry/api';
import type { ReadableSpan, SpanProcessor } from '@opentelemetry/sdk-trace';
import { textsKey } from '../../../../client/internal.ts';

/** The attributes of the common conventions whose texts are names. `export_spans.py` has the same list. */
const nameForm =
  /^(gen_ai\.(operation\.name|provider\.name|system|(request|response)\.model|(agent|tool)\.name)|openinference\.span\.kind|llm\.(model_name|provider|system)|tool\.name|ai\.(operationId|model\.(id|provider)))$/;
const tokenCountForm = /^(gen_ai\.usage\.|llm\.token_count\.|ai\.usage\.)/;

/** A span that a library has begun inside a handler keeps its texts only if that handler may show texts at its end. */
export function hideForeignTexts(next: SpanProcessor): SpanProcessor {
  const consents = new WeakMap<object, () => boolean>();

  return {
    onStart(span, parent: Context) {
      const showsTexts = parent.getValue(textsKey) as (() => boolean) | undefined;
      if (showsTexts && span.instrumentationScope.name !== 'ampmesh') consents.set(span, showsTexts);
      next.onStart(span, parent);
    },
    onEnd: (span) => next.onEnd(consents.get(span)?.() === false ? withoutTexts(span) : span),
    forceFlush: () => next.forceFlush(),
    shutdown: () => next.shutdown(),
  };
}

function withoutTexts(span: ReadableSpan): ReadableSpan {
  const kept = Object.entries(span.attributes).filter(
    ([key, value]) => nameForm.test(key) || (tokenCountForm.test(key) && typeof value === 'number'),
  );
  const attributes: Attributes = { ...Object.fromEntries(kept), 'ampmesh.texts': 'removed' };

  return Object.create(span, {
    attributes: { value: attributes },
    events: { value: [] },
    links: { value: span.links.map(({ context }) => ({ context })) },
    status: { value: { code: span.status.code } },
    spanContext: { value: () => span.spanContext() },
    duration: { value: span.duration },
    ended: { value: true },
  });
}
