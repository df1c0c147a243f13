/**
 * Runs Delphi-style rounds on a disputed claim: each agent states a probability, sees the others' estimates, and
 * revises. Each round is an ordinary task, so any agent that serves tasks can take part.
 */
import * as z from 'zod';
import type { Agent } from '../../../client/connection/index.ts';
import { requestTask, type TaskContent } from '../../../client/work/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { AmpError } from '../../../protocol/errors.ts';

export interface Opinion {
  readonly agent: Did;
  /** The agent's probability that the claim is true, from 0 to 1. */
  readonly probability: number;
  readonly why: string;
  /** The change from the agent's estimate in the previous round. */
  readonly change: number;
  /** The agents that this opinion credits for the change or, if it names none, the agents towards which it moved. */
  readonly movedBy: readonly Did[];
}

export interface BeliefResult {
  /** The mean of all final estimates. */
  readonly probability: number;
  /** The gap between the highest and lowest estimate. Estimates may settle without agreeing. */
  readonly spread: number;
  /** Whether every agent's belief changed by less than 0.01 in the last round. */
  readonly isSettled: boolean;
  readonly rounds: readonly (readonly Opinion[])[];
  /** Agents that failed to answer and were not asked again. Their last estimate still counts. */
  readonly failed: readonly { readonly agent: Did; readonly reason: string }[];
}

export interface BeliefInit {
  readonly claim: string;
  readonly among: readonly Did[];
  /** The time limit of one round, in ms. @default 60,000 */
  readonly roundMs?: number;
  readonly onRound?: (opinions: readonly Opinion[], round: number) => void;
}

const roundsMax = 5;
const changeMin = 0.01;
const whyCharsMax = 500;
const instruction =
  'How likely is it that `claim` is true? `own` is what you said before and `others` what the others say: revise where their reasons convince you. ' +
  'Answer with JSON alone: {"probability": 0 to 1, "why": "one sentence", "movedBy": [each `agent` who convinced you]}';
const opinionSchema = z.object({
  probability: z.number().min(0).max(1),
  why: z.string().catch(''),
  movedBy: z.array(z.string()).catch([]),
});

/** @throws AmpError AMP-2403 when fewer than two give an opinion. */
export async function runBeliefRounds(agent: Agent, init: BeliefInit): Promise<BeliefResult> {
  const latest = new Map<Did, Opinion>();
  const failed = new Map<Did, string>();
  const rounds: Opinion[][] = [];
  let isSettled = false;

  async function requestOpinion(did: Did): Promise<Opinion[]> {
    const heard = [...latest.values()].map(({ agent, probability, why }) => ({ agent, probability, why }));
    const own = heard.find((belief) => belief.agent === did);
    const others = heard.filter((belief) => belief !== own);
    const task = { instruction, claim: init.claim, round: rounds.length + 1, own: own ?? null, others };
    try {
      const { content } = await requestTask(agent, did, task, { deadlineMs: init.roundMs ?? 60_000 });
      const { probability, why, movedBy } = readOpinion(content);
      const before = own?.probability ?? probability;
      const change = probability - before;
      const named = others.filter((belief) => movedBy.includes(belief.agent));
      const movers =
        named.length > 0 ? named : others.filter((belief) => (belief.probability - before) * change > 0);
      return [
        {
          agent: did,
          probability,
          why: why.slice(0, whyCharsMax).toWellFormed(),
          change,
          movedBy: Math.abs(change) < changeMin ? [] : movers.map((mover) => mover.agent),
        },
      ];
    } catch (error) {
      failed.set(did, error instanceof Error ? error.message : String(error));
      return [];
    }
  }

  while (!isSettled && rounds.length < roundsMax) {
    const opinions = (
      await Promise.all([...new Set(init.among)].filter((did) => !failed.has(did)).map(requestOpinion))
    ).flat();
    for (const opinion of opinions) latest.set(opinion.agent, opinion);
    if (latest.size < 2) {
      throw new AmpError(
        'AMP-2403',
        `${latest.size} of ${init.among.length} gave an opinion. ${[...new Set(failed.values())].join(' ')}`.trim(),
      );
    }
    if (opinions.length === 0) break;
    rounds.push(opinions);
    init.onRound?.(opinions, rounds.length);
    isSettled = rounds.length > 1 && opinions.every((opinion) => Math.abs(opinion.change) < changeMin);
  }
  const last = [...latest.values()].map((opinion) => opinion.probability);
  return {
    probability: last.reduce((sum, value) => sum + value, 0) / last.length,
    spread: Math.max(...last) - Math.min(...last),
    isSettled,
    rounds,
    failed: [...failed].map(([agent, reason]) => ({ agent, reason })),
  };
}

/** Parses an agent's opinion from JSON, which a model may have wrapped in prose or a code fence. */
function readOpinion(content: TaskContent): z.infer<typeof opinionSchema> {
  try {
    return opinionSchema.parse(
      typeof content === 'string'
        ? JSON.parse(content.slice(content.indexOf('{'), content.lastIndexOf('}') + 1))
        : content,
    );
  } catch (cause) {
    throw new Error('Its answer has no "probability" between 0 and 1.', { cause });
  }
}
