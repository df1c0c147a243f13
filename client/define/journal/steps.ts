/** The steps that an author wraps: a function, a stream, or the HTTP request of an LLM client. */

import { fieldsOf } from '../../../protocol/fields-of.ts';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import { parseFrame } from '../../calls/index.ts';
import { hasAmbientScope } from '../../scope/index.ts';
import { fail } from '../agent/options.ts';
import { pullItems, StreamLeft } from '../calling/pull-items.ts';
import { runInScope, type Scope } from '../handlers/handler-scope.ts';
import { toText } from '../keyed/texts.ts';
import { describeHead, relayResponse } from '../llm/relay-response.ts';
import type { StepInit, StepWork } from '../types.ts';
import type { Journal } from './journal.ts';
import type { Step, StepRequest } from './journal-types.ts';
import { messageOf } from './step-errors.ts';

export type KeyedScope = Scope & { readonly journal: Journal };

interface RecordedItems {
  readonly texts: readonly string[];
  /** By the index of an item: the `order` of another step's outcome that came just before it. */
  readonly after?: Readonly<Record<number, number>>;
  readonly failure?: string;
}

/** For a stream that may never end. */
const recordedItemsMax = 100_000;
/** By journal: the running steps without an `input`. */
const runningNames = new WeakMap<Journal, Set<string>>();

/** For a method with which a handler opts into durable execution. @throws AmpError AMP-1502 outside a call with a key */
export function requireJournal(method: string, scope: Scope | undefined): KeyedScope {
  scope?.journal?.idle.release();
  if (scope?.journal !== undefined) return scope as KeyedScope;
  return fail(
    `\`${method}\` records a step of a call with a key, so it works only in the handler of a skill with \`state\`.`,
  );
}

/** The first attempt gets a copy of the result or the error too, so that all attempts take the same path. */
export function runStep(scope: KeyedScope, name: string, act: (step: StepWork) => unknown, init: StepInit) {
  const { journal, signal, step: parent } = scope;
  if (init.undo !== undefined && parent !== undefined) {
    fail(
      'A step inside another step takes no `undo`, because later attempts skip it. Give it to the outer step.',
    );
  }
  if (init.undo !== undefined && !hasAmbientScope) fail('`undo` does not work in a browser.');

  const endOverlap = init.input === undefined ? watchOverlap(scope, name) : undefined;
  const running = journal.run(
    { ...init, parent, name: `the step ${name}`, note: { kind: 'step', name } },
    async (step) => {
      const describe = async () =>
        toText(`The result of the step ${name}`, await act({ id: step.id, signal }));
      const text = await inStep(scope, step, describe).catch((error) =>
        journal.describeFailure(error, init.errors),
      );
      return journal.read(text, init.errors);
    },
  );
  if (endOverlap !== undefined) running.then(endOverlap, endOverlap);
  return running;
}

/**
 * Equal steps are numbered as they begin, so steps that overlap may swap their results. Returns a function to call
 * when the step ends.
 */
function watchOverlap({ journal, step: parent }: KeyedScope, name: string): () => void {
  const running = runningNames.get(journal) ?? new Set();
  const key = `${parent?.id} ${name}`;
  if (running.has(key)) {
    journal.writer.warn(
      `runs several steps named ${name} at once, which may swap their results. Give each an \`input\``,
    );
  }

  runningNames.set(journal, running.add(key));
  return () => running.delete(key);
}

export function streamStep<Item>(
  scope: KeyedScope,
  name: string,
  act: (step: StepWork) => AsyncIterable<Item> | Promise<AsyncIterable<Item>>,
  { input, errors }: StepInit,
): AsyncGenerator<Item, void> {
  return pullItems<Item>((onItem, left) =>
    recordItems(
      scope,
      { name: `the stream ${name}`, input, errors, note: { kind: 'step', name } },
      onItem,
      (step, { add }) =>
        inStep(scope, step, async () => {
          const signal = AbortSignal.any([scope.signal, left]);
          for await (const item of await act({ id: step.id, signal })) await add(item);
        }),
    ),
  );
}

/**
 * Passes the items on as they are made, and records them when the stream ends, fails or is left. A later attempt gets
 * the same items, and then the same end.
 */
export async function recordItems<Item>(
  { journal, step: parent }: KeyedScope,
  request: Pick<StepRequest<never>, 'name' | 'input' | 'note' | 'errors'>,
  onItem: (item: Item) => unknown,
  produce: (step: Step, items: { add(item: Item): Promise<void>; clear(): void }) => Promise<unknown>,
): Promise<void> {
  const order = journal.orderIn(parent);

  async function onReplay({ texts, after = {} }: RecordedItems): Promise<void> {
    for (const [index, text] of texts.entries()) {
      await order.awaitDelivery(after[index] ?? 0);
      await onItem(await journal.read<Item>(text));
    }
  }

  const summarize = ({ texts }: RecordedItems) => countOf(texts.length, 'item');
  const { failure } = await journal.run<RecordedItems>(
    { ...request, parent, onReplay, summarize },
    async (step) => {
      const texts: string[] = [];
      const after: Record<number, number> = {};
      let { delivered } = order;
      // Record the stream's start first, because the steps that its reader takes depend on this step.
      journal.addStart(step);

      async function add(item: Item): Promise<void> {
        if (order.delivered !== delivered) after[texts.length] = order.delivered;
        delivered = order.delivered;

        if (texts.length >= recordedItemsMax) {
          journal.writer.stop(`a stream has more than ${recordedItemsMax} items`);
        } else {
          texts.push(await toText(`An item of ${request.name}`, item));
        }
        await onItem(item);
      }

      try {
        await produce(step, { add, clear: () => void texts.splice(0) });
        return { texts, after };
      } catch (error) {
        step.isDeferred = journal.init.isOnTrial;
        if (!isLeft(error)) step.note.error = messageOf(error);
        return { texts, after, failure: await journal.describeFailure(error, request.errors) };
      }
    },
  );

  if (failure !== undefined) await journal.read(failure, request.errors);
}

/** Whether the reader has ended the stream. */
const isLeft = (error: unknown) => error instanceof StreamLeft || fieldsOf(error).name === 'AbortError';

/** A form's parts stand for its body, because their boundary is random. JSON stands for itself in any order of keys. */
export async function describeRequest(
  request: Request,
  url = request.url,
): Promise<Pick<StepRequest<never>, 'input' | 'canonicalInput'>> {
  const { method, headers } = request;
  const type = headers.get('content-type') ?? '';
  if (type.startsWith('multipart/form-data')) {
    const [form] = await Promise.allSettled([request.clone().formData()]);
    if (form.status === 'fulfilled') return { input: [method, url, [...form.value]] };
  }

  const bytes = new Uint8Array(await request.clone().arrayBuffer());
  const parsings = type.includes('json')
    ? await Promise.allSettled([request.clone().text().then(parseFrame)])
    : [];
  const [json] = parsings;
  return {
    input: [method, url, bytes],
    canonicalInput: json?.status === 'fulfilled' ? [method, url, json.value] : undefined,
  };
}

/** The method, the URL and the body identify the step. The request's headers hold secrets, and are not recorded. */
export async function fetchAsStep(scope: KeyedScope, ...given: Parameters<typeof fetch>): Promise<Response> {
  const request = new Request(...given);
  // A path or a query may hold a token.
  const note = { kind: 'fetch', name: `${request.method} ${new URL(request.url).origin}` };
  const described = { name: 'fetch', note, ...(await describeRequest(request)) };

  // The body is read even if the handler ignores it, because only a whole response is recorded.
  return relayResponse((onPart, left) =>
    recordItems(scope, described, onPart, async (step, { add }) => {
      if (!request.headers.has('idempotency-key')) request.headers.set('idempotency-key', step.id);
      const response = await fetch(request, {
        signal: AbortSignal.any([request.signal, scope.signal, left]),
      });

      await add(describeHead(response));
      for await (const chunk of response.body ?? []) await add(chunk);
    }),
  );
}

/** Steps inside a step get ids of their own, since they do not run again once the outer one is recorded. */
export function inStep<Value>(scope: Scope, step: Step, act: () => Value): Value {
  return runInScope({ ...scope, step }, act);
}
