/** The steps that an author wraps: a function, a stream, or the HTTP request of an LLM client. */
import { type CallContext, runInContext } from '../call-context.ts';
import { fail } from '../options.ts';
import { pullItems } from '../pull-items.ts';
import type { StepInit, StepWork } from '../types.ts';
import { describeFailure, type Journal, type Step } from './journal.ts';
import { toText } from './texts.ts';

export type KeyedContext = CallContext & { readonly journal: Journal };

/** For a stream that may never end. */
const recordedItemsMax = 100_000;

/** For a method with which a handler opts into durable execution. @throws AmpError AMP-1502 outside a call with a key */
export function requireJournal(method: string, context: CallContext | undefined): KeyedContext {
  context?.journal?.idle.release();
  if (context?.journal !== undefined) return context as KeyedContext;
  return fail(
    `\`${method}\` records a step of a call with a key, so it works only in the handler of a skill with \`state\`.`,
  );
}

/** The first attempt gets a copy of the result or the error too, so that all attempts take the same path. */
export function runStep(
  context: KeyedContext,
  name: string,
  act: (step: StepWork) => unknown,
  { input }: StepInit,
) {
  const { journal, signal } = context;

  return journal.run(context.step, `the step ${name}`, input, async (step) => {
    const describe = async () => toText(`The result of the step ${name}`, await act({ id: step.id, signal }));
    return journal.read(await inStep(context, step, describe).catch(describeFailure));
  });
}

export function streamStep<Item>(
  context: KeyedContext,
  name: string,
  act: (step: StepWork) => AsyncIterable<Item> | Promise<AsyncIterable<Item>>,
  { input }: StepInit,
): AsyncGenerator<Item, void> {
  return pullItems<Item>((onItem, left) =>
    recordItems(context, `the stream ${name}`, input, onItem, (step, { add }) =>
      inStep(context, step, async () => {
        const signal = AbortSignal.any([context.signal, left]);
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
  { journal, step: parent }: KeyedContext,
  name: string,
  input: unknown,
  onItem: (item: Item) => unknown,
  produce: (step: Step, items: { add(item: Item): Promise<void>; clear(): void }) => Promise<unknown>,
): Promise<void> {
  let isReplayed = true;

  const { texts, failure } = await journal.run(parent, name, input, async (step) => {
    const made: string[] = [];
    isReplayed = false;

    async function add(item: Item): Promise<void> {
      if (made.length >= recordedItemsMax)
        journal.stopRecording(`a stream has more than ${recordedItemsMax} items`);
      else made.push(await toText(`An item of ${name}`, item));
      await onItem(item);
    }

    try {
      await produce(step, { add, clear: () => void made.splice(0) });
      return { texts: made, failure: undefined };
    } catch (error) {
      step.isDeferred = journal.init.isOnTrial;
      return { texts: made, failure: await describeFailure(error) };
    }
  });

  if (isReplayed) for (const text of texts) await onItem(await journal.read<Item>(text));
  if (failure !== undefined) await journal.read(failure);
}

/** The method, the URL and the body identify the step. The request's headers hold secrets, and are not recorded. */
export async function fetchAsStep(
  context: KeyedContext,
  ...given: Parameters<typeof fetch>
): Promise<Response> {
  const request = new Request(...given);
  const input = [request.method, request.url, new Uint8Array(await request.clone().arrayBuffer())];
  const head = Promise.withResolvers<ResponseInit>();
  const left = new AbortController();
  let sink!: ReadableStreamDefaultController<Uint8Array>;
  let failure: { readonly error: unknown } | undefined;
  const body = new ReadableStream<Uint8Array>(
    {
      start(controller) {
        sink = controller;
      },
      pull: failIfDrained,
      async cancel(reason) {
        left.abort(reason);
        await Promise.allSettled([recorded]);
      },
    },
    { highWaterMark: 0 },
  );

  /** An error discards queued chunks. LLM clients abort a stream after its last event, so a record often ends with one. */
  function failIfDrained(): void {
    if (failure !== undefined && sink.desiredSize === 0) sink.error(failure.error);
  }

  function onPart(part: ResponseInit | Uint8Array): void {
    if (!ArrayBuffer.isView(part)) head.resolve(part);
    else if (!left.signal.aborted) sink.enqueue(part);
  }

  // The body is read even if the handler ignores it, because only a whole response is recorded.
  const recorded = recordItems(context, 'fetch', input, onPart, async (step, { add }) => {
    if (!request.headers.has('idempotency-key')) request.headers.set('idempotency-key', step.id);
    const response = await fetch(request, {
      signal: AbortSignal.any([request.signal, context.signal, left.signal]),
    });
    const headers = [...response.headers].filter(([name]) => name !== 'set-cookie');

    await add({ status: response.status, statusText: response.statusText, headers });
    for await (const chunk of response.body ?? []) await add(chunk);
  });
  recorded.then(
    () => left.signal.aborted || sink.close(),
    (error: unknown) => {
      head.reject(error);
      failure = { error };
      failIfDrained();
    },
  );

  const init = await head.promise;
  const isStream = /event-stream|ndjson/.test(new Headers(init.headers).get('content-type') ?? '');
  if (!isStream) await recorded;
  return new Response([204, 205, 304].includes(init.status!) ? null : body, init);
}

/** Steps inside a step get ids of their own, since they do not run again once the outer one is recorded. */
function inStep<Value>(context: CallContext, step: Step, act: () => Value): Value {
  return runInContext(Object.create(context, { step: { value: step } }), act);
}
