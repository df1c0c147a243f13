/** `self.rate`: tells the node how good the results of a coalition, or the ballots of a vote, have turned out. */

import * as z from 'zod';
import type { Did } from '../../../protocol/brand.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import * as f from '../../../protocol/message-fields.ts';
import { type RatedWork, ratingsPerMessageMax, subjectCharsMax } from '../../../protocol/selection/index.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';
import { unlessAborted } from '../../connection/index.ts';
import type { Caller } from '../calling/call-skills.ts';
import { receiptForm, receiptOf, type TeamReceipt, type VoteReceipt } from './receipts.ts';

const scoreForm = z.union([z.boolean().transform(Number), f.share]);

/** Resolves once the node has stored the ratings. */
export async function rateWork(caller: Caller, work: unknown, verdict: unknown): Promise<void> {
  const { agent, signal } = caller;
  const receipt =
    receiptForm.safeParse(receiptOf(work)).data ??
    fail('`rate` takes the result of `formCoalition`, that of `decide` with `record`, or their `receipt`.');

  if (receipt.mesh !== agent.mesh) {
    fail(`This receipt is from the mesh ${receipt.mesh}, and does not count in ${agent.mesh}.`);
  }

  const environment = environmentOf(agent.name);
  if (receipt.environment !== environment) {
    fail(
      `This receipt is from the environment ${receipt.environment || 'default'}, and does not count in ${environment || 'default'}.`,
    );
  }

  const batches = 'parts' in receipt ? scoreParts(receipt, verdict) : [scoreBallots(receipt, verdict)];
  // A repeated rating replaces itself.
  for (const batch of batches) {
    await unlessAborted(agent.askNode({ type: 'rate_work', subject: receipt.subject, ...batch }), signal);
  }
}

function scoreParts({ parts }: TeamReceipt, verdict: unknown): readonly Omit<RatedWork, 'subject'>[] {
  const isByPart = typeof verdict === 'object' && verdict !== null;
  const scores = isByPart
    ? Object.entries(verdict)
    : Object.keys(parts).map((key) => [key, verdict] as const);

  if (scores.length === 0) fail('There is no part to rate.');

  const rated = scores.map(([key, given]) => {
    if (!Object.hasOwn(parts, key)) fail(`The coalition has no finished part "${key}".`);
    const score = scoreForm.safeParse(given).data ?? fail('A score is true, false, or a number from 0 to 1.');
    const { task, skill, ...worker } = parts[key]!;
    return { skill, rating: { task, members: [{ ...worker, score }] } };
  });

  return [...Map.groupBy(rated, ({ skill }) => skill)].flatMap(([name, own]) =>
    Array.from({ length: Math.ceil(own.length / ratingsPerMessageMax) }, (_, at) => {
      const some = own.slice(at * ratingsPerMessageMax, (at + 1) * ratingsPerMessageMax);
      return { kind: 'skill' as const, name, ratings: some.map(({ rating }) => rating) };
    }),
  );
}

function scoreBallots(receipt: VoteReceipt, right: unknown): Omit<RatedWork, 'subject'> {
  const { task, record, options, answers } = receipt;
  const position = options.indexOf(right as string);
  if (position < 0) fail(`Rate a vote with the option that was right: ${options.join(', ')}.`);

  const members = Object.entries(answers).map(([agent, answer]) => ({
    agent,
    answer,
    score: Number(answer === position),
  }));
  return { kind: 'vote', name: record, ratings: [{ task, members }] };
}

/** Returns each voter's weight by its DID. */
export async function readWeights(
  { agent, signal }: Caller,
  { question, options, record }: { question: string; options: readonly string[]; record: string },
  voters: readonly Did[],
): Promise<Record<string, number>> {
  const filter = { agents: voters, record, optionCount: options.length };
  const { items } = await unlessAborted(
    agent.query('experience', cutText(question, subjectCharsMax), filter),
    signal,
  );
  return Object.fromEntries(voters.map((did, at) => [did, items[at] as number]));
}

function fail(what: string): never {
  throw new AmpError('AMP-1502', what, {}, undefined, 'docs/checks.md has an example.');
}
