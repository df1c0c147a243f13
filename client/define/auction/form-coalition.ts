/** `self.formCoalition` around its auction: checks the options, records the step, and parses the results. */

import * as z from 'zod';
import { partsMax } from '../../../protocol/auction/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { factsOf, fieldsOf } from '../../../protocol/fields-of.ts';
import { toPlainSignal } from '../../scope/index.ts';
import { aFunction, aSignal, checkOptions, fail, milliseconds, spendingLimit } from '../agent/options.ts';
import { type Recording, recordMethod } from '../agent/recorded-methods.ts';
import { awaitListener } from '../handlers/await-listener.ts';
import { readScope, runInScope, type Scope } from '../handlers/handler-scope.ts';
import { requestShape } from '../request/open-listener.ts';
import { readOutput } from '../skills/check-values.ts';
import type { CoalitionInit, DescribedPart } from '../types.ts';
import { parseWithDatesAsText } from './dates-as-text.ts';
import { type DoneParts, expand, isTyped, type PartsInit } from './run-parts.ts';

export const shape = {
  goal: z.string().min(1),
  parts: z.record(
    z.string().max(100),
    z.custom(isPart, 'expected skill.with(input), a description, or { description, input }'),
    'expected { key: skill.with(input) }, with keys of up to 100 characters',
  ),
  budget: spendingLimit.optional(),
  timeoutMs: milliseconds.optional(),
  attempts: z.int().min(1).optional(),
  signal: aSignal.optional(),
  onPart: aFunction.optional(),
  check: aFunction.optional(),
  prefer: z.literal('price').optional(),
  ...requestShape,
};

const recording: Recording<[PartsInit], DoneParts> = {
  input({ goal, parts }) {
    const entries = Object.entries(parts).map(([key, part]) => [
      key,
      isTyped(part)
        ? { skill: part.skill?.name, input: part.input, ...(part.stateKey && { key: part.stateKey }) }
        : part,
    ]);
    return { goal, parts: Object.fromEntries(entries) };
  },
  name: ({ goal }) => goal,
  summarize: ({ workers }) =>
    Object.entries(workers)
      .map(([key, name]) => `${key}: ${name}`)
      .join(', '),
};

/** @param run holds the auction, unless a durable run has recorded its outcome */
export async function formCoalition(
  bound: Scope | undefined,
  given: CoalitionInit,
  run: (init: PartsInit) => Promise<DoneParts>,
): Promise<DoneParts> {
  checkCoalition(given);
  const init = given.signal ? { ...given, signal: toPlainSignal(given.signal) } : given;
  if (init.onPart === undefined) {
    return readParts(init, recordMethod('formCoalition', run, recording, bound)(init));
  }

  const scope = readScope(bound);
  const failed = new AbortController();
  const notices: Promise<unknown>[] = [];

  /** Calls `onPart` in the handler's own scope, so that a durable run records the callback's steps. */
  function onFinished(key: string, worker: string, value: unknown): void {
    const notify = async () =>
      init.onPart!({ key, worker, result: await readPart(init, key, worker, value) });
    const notice = scope ? runInScope(scope, notify) : notify();
    notices.push(notice.catch((error: unknown) => failed.abort(error)));
  }

  function onReplay(outcome: PromiseSettledResult<DoneParts>): void {
    const done = outcome.status === 'fulfilled' ? outcome.value : factsOf(outcome.reason);
    const workers = fieldsOf(done.workers);
    for (const [key, value] of Object.entries(fieldsOf(done.results))) {
      onFinished(key, workers[key] as Parameters<typeof onFinished>[1], value);
    }
  }

  const signal = init.signal ? AbortSignal.any([init.signal, failed.signal]) : failed.signal;
  const runOnce = recordMethod('formCoalition', run, { ...recording, onReplay }, bound);
  const [end] = await Promise.allSettled([readParts(init, runOnce({ ...init, signal, onFinished }))]);

  await awaitListener(Promise.all(notices), init.signal);
  failed.signal.throwIfAborted();
  if (end.status === 'rejected') throw end.reason;
  return end.value;
}

function checkCoalition(init: CoalitionInit): void {
  checkOptions('formCoalition', init, shape);

  if (init.prefer !== undefined && init.check === undefined) {
    fail("`prefer: 'price'` needs a `check`, or the cheapest bidder would win with any result.", 'checks');
  }

  const partCount = Object.keys(init.parts).length;
  if (partCount === 0) fail('A coalition needs at least one part.');
  if (partCount > partsMax) fail(`A coalition has at most ${partsMax} \`parts\`, not ${partCount}.`);
}

function isPart(value: unknown): boolean {
  const part = Object(expand(value as DescribedPart));
  const hasDescription = typeof part.description === 'string' && part.description.trim() !== '';
  // A skill has both fields too.
  const isDescribedPart = hasDescription && !('handle' in part);
  return 'input' in part && ('skill' in part || isDescribedPart);
}

async function readPart({ parts }: CoalitionInit, key: string, worker: string, value: unknown) {
  const part = parts[key]!;
  return isTyped(part)
    ? parseWithDatesAsText(value, (given) => readOutput(part.skill, worker, given))
    : value;
}

/** Parses the outputs after they are recorded, because a schema may turn them into values that cannot be stored. */
async function readParts(init: CoalitionInit, running: Promise<DoneParts>): Promise<DoneParts> {
  const read = ({ results, workers }: DoneParts, key: string) =>
    readPart(init, key, workers[key]!, results[key]);

  const done = await running.catch(async (error: unknown) => {
    if (!(error instanceof AmpError) || error.facts.results === undefined) throw error;
    const finished = error.facts as unknown as DoneParts;
    const results: DoneParts['results'] = {};
    const missing = [...(error.facts.missing as string[])];

    for (const key of Object.keys(finished.results)) {
      await read(finished, key).then(
        (output) => Object.assign(results, { [key]: output }),
        () => missing.push(key),
      );
    }
    // Facts are logged, and results may be private.
    Object.defineProperties(error.facts, {
      missing: { value: missing },
      results: { value: results, enumerable: false },
      workers: { enumerable: false },
      ...('receipt' in error.facts && { receipt: { enumerable: false } }),
      ...('refused' in error.facts && { refused: { enumerable: false } }),
      ...('unchecked' in error.facts && { unchecked: { enumerable: false } }),
    });
    throw error;
  });

  for (const key of Object.keys(init.parts)) done.results[key] = await read(done, key);
  // Programs compare and print the whole result.
  return Object.defineProperty({ ...done }, 'receipt', { enumerable: false });
}
