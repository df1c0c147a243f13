/** Compares the states, claims, traces and messages in the healed mesh with the steps that a program has taken. */
import type { TestMesh } from 'ampmesh/testing';
import { sleep } from '../../../client/connection/index.ts';
import { isOneOf, restartFaults } from '../plans/plan.ts';
import type { Step } from '../plans/program.ts';
import type { History } from './history.ts';
import { skills } from './interpreter.ts';

/** A publisher's node repeats its last number for two minutes, and a loss is reported within 15 s more. */
const gapMsMax = 135_000;

/** Whatever was confirmed has taken effect, and nothing twice. */
export async function checkEffects({ user }: TestMesh, history: History): Promise<void> {
  const all = (op: Step['op']) => history.actions.filter(({ step }) => step.op === op);
  const done = (op: Step['op']) =>
    new Set(all(op).flatMap(({ id, endedAt, error }) => (endedAt && !error ? id : [])));

  for (const [key, calls] of Map.groupBy(all('keyed'), (action) => action.key!)) {
    const ids = (await user.call(skills.keep, '', { key })).split(',');
    for (const { id } of calls) {
      const count = ids.filter((candidate) => candidate === id).length;
      if (count > 1 || (count === 0 && done('keyed').has(id))) {
        history.breach('state', `${id}: ${count} times`);
      }
    }
  }

  const texts = (await user.graph.query({ limit: 1_000 })).map(({ text }) => text);
  for (const id of done('claim')) if (!texts.includes(`Claim ${id}`)) history.breach('a claim is lost', id);

  const sum = Math.round((await user.traces.sense('spot'))[0]?.amount ?? 0);
  if (sum < done('trace').size || sum > all('trace').length) history.breach('the sum of a trace', sum);

  const countLost = () => [...done('publish')].filter((id) => !history.messages.has(id)).length;
  if (countLost() > history.gapCount) await sleep(gapMsMax);

  const lostCount = countLost();
  const hasCrashed = history.disruptions.some((fault) => isOneOf(restartFaults, fault));
  if (lostCount > history.gapCount && !hasCrashed) history.breach('a silent gap', lostCount);
  if (history.gapCount > 0 && history.disruptions.length === 0) {
    history.breach('a false gap', history.gapCount);
  }
}
