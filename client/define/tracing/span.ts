/**
 * One span of an agent's own process. Only this file writes texts into spans, so only it decides about them.
 * `python/ampmesh/define/tracing/span.py` does the same.
 */
import { AmpError } from '../../../protocol/errors.ts';
import { parseJson } from '../../../protocol/models/apis/index.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';
import { CallRefusal, type TextConsent } from '../../calls/index.ts';
import { maskSecrets } from '../../mask-secrets.ts';
import { showOutput } from '../skills/show-output.ts';
import {
  type Attributes,
  findActiveSpan,
  runInSpan,
  type SdkSpan,
  startSdkSpan,
  traceparentOf,
} from './sdk.ts';

/** Inputs, outputs and prompts, by the names of their attributes. */
export type Texts = Readonly<Record<string, unknown>>;

export interface SpanInit {
  readonly name: string;
  /** The attributes must hold no text of a user. */
  readonly attributes: Attributes;
  /** A W3C `traceparent`. */
  readonly parent: string | undefined;
  readonly consent: TextConsent | undefined;
  /** The span covers a request to another service. */
  readonly isClient?: boolean;
}

export const textLengthMax = 65_536;
const spanKinds = { internal: 0, client: 2 };
const errorStatus = 2;

/** The instrumentations of GenAI libraries read the same variable, and take `true` or the place for the texts. */
function capturesTexts(): boolean {
  const { OTEL_INSTRUMENTATION_GENAI_CAPTURE_MESSAGE_CONTENT: wish = '' } = globalThis.process?.env ?? {};
  return /^(true|span_only|span_and_event)$/i.test(wish);
}

/** Returns the `traceparent` of the innermost span of some work, which may be a span of another library. */
export function findParent(traceparent: string | undefined): string | undefined {
  const active = traceparentOf(findActiveSpan());
  const isSameTrace = traceparent === undefined || active?.startsWith(traceparent.slice(0, 35));
  return isSameTrace ? active : traceparent;
}

/** Create one only if `hasSdk()`. */
export class Span {
  readonly #span: SdkSpan;
  readonly #consent: TextConsent | undefined;
  readonly #truncated: string[] = [];

  constructor({ name, attributes, parent, consent, isClient }: SpanInit) {
    this.#span = startSdkSpan(
      name,
      { attributes, kind: isClient ? spanKinds.client : spanKinds.internal },
      parent,
    );
    this.#consent = consent;
  }

  get traceparent(): string | undefined {
    return traceparentOf(this.#span);
  }

  get showsTexts(): boolean {
    return this.#consent?.isGiven === true && capturesTexts();
  }

  set(attributes: Attributes): void {
    if (this.#span.isRecording()) this.#span.setAttributes(attributes);
  }

  rename(name: string): void {
    if (this.#span.isRecording()) this.#span.updateName(name);
  }

  /** Writes the texts if both the process and the request consent now. */
  show(texts: Texts): void {
    if (!this.showsTexts) return;

    for (const [key, value] of Object.entries(texts)) {
      if (value === undefined) continue;

      const text = toText(value);
      const isLong = text.length > textLengthMax;
      const json = isLong && typeof value !== 'string' ? parseJson(text) : undefined;
      this.set({ [key]: json === undefined ? cutText(text, textLengthMax) : shortenJson(json) });
      if (isLong) this.#truncated.push(key);
    }
    if (this.#truncated.length > 0) this.set({ 'ampmesh.truncated': this.#truncated.join() });
  }

  enter<Value>(run: () => Value): Value {
    return runInSpan(this.#span, () => this.showsTexts, run);
  }

  /** Runs `work` in the span, and ends that with it. */
  async during<Value>(work: () => Promise<Value>): Promise<Value> {
    try {
      return await this.enter(work);
    } catch (error) {
      this.fail(error);
      throw error;
    } finally {
      this.end();
    }
  }

  /** An error's message and stack may quote anything, so they are texts. */
  fail(error: unknown, type = classify(error)): void {
    if (!this.#span.isRecording()) return;
    this.set({ 'error.type': type });
    if (!this.showsTexts) return void this.#span.setStatus({ code: errorStatus, message: type });

    const message = cutText(toText(error instanceof Error ? error.message : error), textLengthMax);
    this.#span.setStatus({ code: errorStatus, message });
    this.#span.addEvent('exception', {
      'exception.type': type,
      'exception.message': message,
      'exception.stacktrace':
        error instanceof Error ? cutText(toText(error.stack), textLengthMax) : undefined,
    });
  }

  end(): void {
    if (!this.#span.isRecording()) return;
    this.set({ 'ampmesh.texts': this.#explainTexts() });
    this.#span.end();
  }

  #explainTexts(): string {
    if (this.#consent === undefined) return 'no consent of the request';
    if (!this.#consent.isGiven) return 'may be private';
    return capturesTexts() ? 'shown' : 'no consent of the process';
  }
}

/** A program can write any text into an error's `name` or `code`, but not into the name of its class. */
function classify(error: unknown): string {
  if (error instanceof AmpError) return error.code;
  if (error instanceof CallRefusal) return error.kind;
  return error instanceof Error ? error.constructor.name : typeof error;
}

function toText(value: unknown): string {
  try {
    return maskSecrets(showOutput(value) ?? '');
  } catch {
    // Tracing must not fail the work.
    return '(a value that is no JSON)';
  }
}

/** Halves the limit on each text, list and object until the JSON fits. */
function shortenJson(value: unknown): string {
  for (let limit = textLengthMax / 2; ; limit = Math.floor(limit / 2)) {
    const json = JSON.stringify(value, (_key, part: unknown) => {
      if (typeof part === 'string') return cutText(part, limit);
      if (typeof part !== 'object' || part === null) return part;
      return Array.isArray(part)
        ? part.slice(0, limit)
        : Object.fromEntries(Object.entries(part).slice(0, limit));
    });
    if (json.length <= textLengthMax) return json;
  }
}
