/** `self.map`. Each input is an ordinary call, so it has the handler's deadline, budget, user and journal. */
import * as z from 'zod';
import { namingClock } from '../../connection/index.ts';
import { signalIn } from '../../scope/index.ts';
import { aFunction, aSignal, checkOptions, fail, milliseconds } from '../agent/options.ts';
import { readScope } from '../handlers/handler-scope.ts';
import type { SkillInit } from '../types.ts';
import { type Caller, callSkill } from './call-skills.ts';
import { type MapInit, runEach } from './run-each.ts';

export const mapShape = {
  concurrency: z.int().min(1).optional(),
  key: aFunction.optional(),
  timeoutMs: milliseconds.optional(),
  signal: aSignal.optional(),
};

/** As many as a worker runs by default. */
const concurrencyDefault = 16;

/** @throws the reason of the signal if the handler is cancelled, or AmpError AMP-1502 for a wrong option */
export async function mapSkill(
  caller: Caller,
  skill: SkillInit,
  inputs: readonly unknown[],
  init: MapInit = {},
): Promise<PromiseSettledResult<unknown>[]> {
  checkOptions('map', init, mapShape);
  const { concurrency = concurrencyDefault, key, ...terms } = init;
  if (typeof skill !== 'object' || !Array.isArray(inputs)) {
    fail('`map` takes a skill from defineSkill, and then a list.');
  }
  if (skill.stream) fail(`The skill ${skill.name} is a stream, so \`map\` cannot call it.`);
  const hasState = skill.state !== undefined;
  const hasKey = key !== undefined;
  if (hasState !== hasKey) {
    fail(
      `\`map\` takes \`key\` if and only if the skill has a state, and ${skill.name} has ${skill.state ? 'one' : 'none'}.`,
    );
  }

  const keys = key && inputs.map((input, index) => key(input, index));
  const signal = signalIn(readScope(caller.scope), caller.signal, init.signal);
  const results: PromiseSettledResult<unknown>[] = new Array(inputs.length);

  await runEach(inputs.entries(), { concurrency, canStart: () => !signal.aborted }, async ([at, input]) => {
    const calling = callSkill(caller, skill, input, { ...terms, ...(keys && { key: keys[at]! }) });
    [results[at]] = await Promise.allSettled([namingClock(caller.agent, calling)]);
  });
  signal.throwIfAborted();
  return results;
}
