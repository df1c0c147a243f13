/** `ampmesh trial`: gives the same jobs to two agents, such as two versions of one file, and compares their answers. */

import { wilsonInterval } from '../../analysis/intervals.ts';
import { meanOf } from '../../analysis/statistics.ts';
import { upload } from '../../apps/documents/files/attachments.ts';
import { findContracts } from '../../client/define/index.ts';
import { type Agent, type AskInit, ask, composeAnswer, rateAnswer } from '../../client.ts';
import type { Did } from '../../protocol/brand.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { environmentOf } from '../../protocol/identity/environment.ts';
import { readAttachFlag } from '../ask/attach.ts';

/** The share of the case's checks that the answer passes; 0 without a whole answer. The mesh learns it too. */
export async function scoreCase(
  agent: Agent,
  members: Pick<AskInit, 'only' | 'models'>,
  evalCase: EvalCase,
  onProblem: (problem: string) => void,
): Promise<number> {
  const attached = await readAttachFlag(evalCase.attach);
  const files = await Promise.all(attached.map((file) => upload(agent, file)));
  try {
    const result = await ask(agent, {
      query: evalCase.ask,
      files,
      ...members,
      offerWindowMs: 0,
      quietMs: 200,
    });
    const { text, open } = composeAnswer(result);
    const checks = checkAnswer(evalCase, text);
    if (result.end !== 'complete') onProblem(`${result.end}. ${open.join(' ')}`);
    const score = result.end === 'complete' ? meanOf(checks.map(Number)) : 0;
    await rateAnswer(agent, result, score);
    return score;
  } catch (error) {
    if (!isErrorNamed(error, 'nobody-offered')) throw error;
    await refuseStateSkills(agent, members.only ?? []);
    onProblem(error.what);
    return 0;
  }
}

/** A question never reaches a skill with a state. Calling it would change the state of production. @throws AmpError AMP-1502 */
async function refuseStateSkills(agent: Agent, dids: readonly Did[]): Promise<void> {
  for (const { did, name } of dids.length === 0 ? [] : await agent.listAgents(dids)) {
    const { contracts } = await findContracts(agent, undefined, environmentOf(name));
    const own = contracts.filter((contract) => contract.agent === did);
    if (own.length === 0 || own.some(({ state }) => state === undefined)) continue;

    throw new AmpError(
      'AMP-1502',
      `A trial cannot call the skill ${own[0]!.name} of ${name}, because it has a state, which each case would change.`,
      {},
      undefined,
      `Call it with a key of your own: ampmesh tools call ${name}/${own[0]!.name} INPUT --key KEY`,
    );
  }
}

/** Five wins of five come by chance once in sixteen trials, which Wilson's interval does not see. */
const differingMin = 6;

/** By the cases in which they differ: the share that the second wins, with its 95 % interval. */
export function judgeTrial(pairs: readonly (readonly [number, number])[]) {
  const wins = [pairs.filter(([a, b]) => a > b).length, pairs.filter(([a, b]) => b > a).length] as const;
  const count = wins[0] + wins[1];
  const interval = count === 0 ? { low: 0, high: 1 } : wilsonInterval(wins[1] / count, count);
  const isClear = count >= differingMin && (interval.low > 0.5 || interval.high < 0.5);
  const means = [meanOf(pairs.map(([a]) => a)), meanOf(pairs.map(([, b]) => b))] as const;
  return { means, wins, interval, better: isClear ? Number(wins[1] > wins[0]) : undefined };
}
