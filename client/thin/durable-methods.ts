/** The methods of a durable run. The library's journal records them, as it does for a TypeScript handler. */
import * as z from 'zod';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { readScope } from '../define/index.ts';
import { toFrameError } from './frame-errors.ts';
import { type Method, type MethodContext, method } from './method.ts';
import { anyObject, anyValue, nothing } from './results.ts';

const name = z.string().min(1).max(200);
const racer = z.strictObject({
  method: z.enum([
    'step',
    'sleep',
    'approval',
    'askUser',
    'call',
    'llm',
    'formCoalition',
    'decide',
    'queue.result',
  ]),
  value: anyObject,
});
const racersMax = 64;

type Racers = Readonly<Record<string, z.infer<typeof racer>>>;

function describeRun() {
  const { skill, task } = readScope()!.journal!.init;
  return { skill: skill.name, key: task.key };
}

function awaitFirst(calls: Racers, lost: AbortSignal, { callMethod }: MethodContext) {
  const ends = Object.entries(calls).map(([winner, call]) =>
    callMethod(call.method, call.value, lost).then(
      (value) => ({ winner, value }),
      (error: unknown) => {
        // A mistake in the race itself is no outcome of a call.
        if (isErrorNamed(error, 'bad-usage')) throw error;
        return { winner, error: toFrameError(error) };
      },
    ),
  );
  return Promise.race(ends);
}

export const durableMethods: Readonly<Record<string, Method>> = {
  step: method(
    'In a skill with `state`: returns the recorded result or error of a step. If it has none yet, the node calls `onStep`, and records the reply. With `undo`, it calls `onUndo` if the run later fails.',
    { name, input: anyValue.optional(), undo: z.boolean().optional() },
    anyValue,
    ({ name, input, undo }, { self, callBack }) => {
      const ask = (handler: 'onStep' | 'onUndo', fields: object) =>
        callBack(handler, { name, input, ...describeRun(), ...fields });

      return self.step(name, ({ id }) => ask('onStep', { id }), {
        input,
        ...(undo && { undo: (result, { id, stepId }) => ask('onUndo', { id, stepId, result }) }),
      });
    },
  ),

  sleep: method(
    'Waits. In a skill with `state`, the sleep survives the agent, and a long one suspends the run.',
    { ms: z.number().min(0) },
    nothing,
    ({ ms }, { self }) => self.sleep(ms),
  ),

  race: method(
    'In a skill with `state`: runs the `calls` at once, returns the first to end with its `value` or `error`, and cancels the others. The race is one step, so each attempt gets the same `winner`.',
    {
      calls: z
        .record(name, racer)
        .refine(
          (calls) => Object.keys(calls).length >= 1 && Object.keys(calls).length <= racersMax,
          `expected 1 to ${racersMax} calls`,
        ),
    },
    z.object({ winner: name, value: anyValue.optional(), error: anyObject.optional() }),
    async ({ calls }, context) => {
      const lost = new AbortController();
      try {
        return await context.self.step('race', () => awaitFirst(calls, lost.signal, context), {
          input: calls,
        });
      } finally {
        lost.abort(new AmpError('AMP-1505', 'Another call has won the race.', {}, undefined, ''));
      }
    },
  ),
};
