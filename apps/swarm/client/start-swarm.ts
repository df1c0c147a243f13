/** Publishes a new search. After that, the agent that started it has no special role. */
import * as z from 'zod';
import type { Agent } from '../../../client/connection/index.ts';
import { aFunction, checkOptions, makeId } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { Spending } from '../../jobs/job/index.ts';
import { type SwarmTerms, spendingSchema, termsSchema } from './entries.ts';
import { isSameScore, toOutput, toText } from './measure.ts';
import { openRuns, scoreOf } from './runs.ts';
import { Swarm, swarmSubject, writeClaim } from './swarm.ts';
import type { SwarmProblem } from './types.ts';

/** The search ends at the first limit that it reaches. */
export interface SwarmInit<Candidate = unknown, Data = unknown> {
  readonly start: Candidate;
  readonly data?: Data;
  readonly title?: string;
  /** @default a day */
  readonly forMs?: number | undefined;
  /** Attempts that are under way on other machines can exceed it. */
  readonly attempts?: number | undefined;
  readonly target?: number | undefined;
  readonly budget?: Spending | undefined;
  /** The result needs a BFT certificate from members on at least four nodes. */
  readonly byzantine?: boolean | undefined;
  /** The score is a time or a rate, and is converted between machines of different speeds. @default true, unless exact */
  readonly timing?: boolean | undefined;
  /** Every possible record gets the result's strict test. This finds smaller gains, with several times the runs. */
  readonly thorough?: boolean | undefined;
  /** The smallest gain that counts, in the score's unit. It replaces `minGainShare`. */
  readonly minGain?: number | undefined;
  /** The same as a share of the score. @default 0.000001, and 0 between whole numbers */
  readonly minGainShare?: number | undefined;
}

const dayMs = 86_400_000;

/** @throws AmpError AMP-1502 for an invalid option, or if the start has no score */
export async function startSwarm<Candidate, Data>(
  agent: Agent,
  problem: SwarmProblem<Candidate, Data>,
  init: NoInfer<SwarmInit<Candidate, Data>>,
): Promise<Swarm> {
  checkOptions('The problem', problem, {
    name: z.string().min(1),
    goal: termsSchema.shape.goal,
    exact: z.boolean().optional(),
    score: aFunction,
    fetch: aFunction.optional(),
    merge: aFunction.optional(),
  });
  checkOptions('startSwarm', init, {
    start: z.json(),
    data: z.json().optional(),
    title: z.string().optional(),
    forMs: z.number().positive().optional(),
    attempts: z.int().positive().optional(),
    target: z.number().optional(),
    budget: spendingSchema.strict().optional(),
    byzantine: z.boolean().optional(),
    ...termsSchema.pick({ timing: true, thorough: true, minGain: true, minGainShare: true }).shape,
  });
  return publishSwarm(agent, problem, init, await measureStart(problem, init));
}

/** @throws AmpError AMP-1502 if the start has no score, or if an exact score varies */
export async function measureStart(problem: SwarmProblem, { start, data }: SwarmInit) {
  const startedAtMs = Date.now();
  const scores: number[] = [];
  let startOutput: string | undefined;
  const onOutput = (text: string) => {
    startOutput = toOutput(text);
  };
  const refuse = (what: string, todo: string) => new AmpError('AMP-1502', what, {}, undefined, todo);
  try {
    while (scores.length < (problem.exact ? 2 : 3)) {
      scores.push(await scoreOf(problem, start, data, { onOutput }));
    }
  } catch (error) {
    throw refuse(`The start cannot be scored: ${toText(error)}`, 'A search needs a valid start.');
  }
  if (problem.exact && !isSameScore(scores[0]!, scores[1]!)) {
    throw refuse(`The score is not exact: two runs gave ${scores.join(' and ')}.`, 'Leave out "exact".');
  }
  // A verification takes up to 40 runs, on a machine that may be slower.
  const leaseMs = Math.min(dayMs, 60_000 + 30 * (Date.now() - startedAtMs));
  return { scores, startOutput, startScore: scores.toSorted((a, b) => a - b)[1]!, leaseMs };
}

export async function publishSwarm(
  agent: Agent,
  problem: SwarmProblem,
  { forMs = dayMs, title = problem.name, ...init }: SwarmInit,
  { scores, ...measured }: Awaited<ReturnType<typeof measureStart>>,
): Promise<Swarm> {
  const { name, goal, exact = false } = problem;
  const terms: SwarmTerms = {
    ...init,
    format: 1,
    nonce: makeId(),
    title,
    problem: name,
    goal,
    exact,
    ...measured,
    endsAt: Date.now() + forMs,
  };
  const swarm = await publishTerms(agent, terms);
  openRuns(swarm.view, problem).addStart(scores);
  return swarm;
}

/** Publishes a search that inherits the start, the attempts and the lessons of `earlier`. The limits count from now. */
export function continueSwarm(
  { agent, id, view }: Swarm,
  { name }: Pick<SwarmProblem, 'name'>,
  { forMs = dayMs, attempts, target, budget }: Pick<SwarmInit, 'forMs' | 'attempts' | 'target' | 'budget'>,
): Promise<Swarm> {
  const limits = { attempts, target, budget, endsAt: Date.now() + forMs };
  return publishTerms(agent, { ...view.terms, ...limits, problem: name, nonce: makeId(), continues: id });
}

async function publishTerms(agent: Agent, terms: SwarmTerms): Promise<Swarm> {
  const head = { type: 'thread', subject: swarmSubject, text: toText(terms.title) } as const;
  return Swarm.open(agent, await writeClaim(agent, head, terms));
}
