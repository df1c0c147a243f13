/** `ask` with a memory: look for the answer first, give the team what is known, write the job down, keep its answer. */
import { AmpError } from '../../protocol/errors.ts';
import type { Agent } from '../connection/index.ts';
import { type AskInit, ask, type JobResult } from '../job/index.ts';
import { type Memory, openMemory } from '../memory/index.ts';
import {
  type AnswerStore,
  findShared,
  type KeptAnswer,
  keyOfAnswer,
  loadOwn,
  type Remembered,
  saveOwn,
  share,
} from './kept-answers.ts';
import { describeChange, findKnown, type GivenClaim } from './known-claims.ts';
import { recordJob } from './record-job.ts';
import { isLasting, isSameQuestion } from './same-question.ts';

export interface RecallInit extends AskInit {
  /** Where this asker's own answers are kept; give each person a store of their own. @default nowhere */
  readonly answers?: AnswerStore;
  /** The space whose claims and shared answers are looked at. @default 'commons' */
  readonly memory?: string;
  /** Work it out anew. */
  readonly isFresh?: boolean;
  /** Write question and answer into that memory, for all who read it. */
  readonly isShared?: boolean;
  /** An older answer is not given again. @default a day */
  readonly ageMsMax?: number;
  /** What is given to the team, and why an earlier answer was not taken, in words. */
  readonly onNote?: (note: string) => void;
}

export interface RecalledResult extends JobResult {
  /** Set when nobody worked for it now. */
  readonly remembered?: Remembered;
}

/** A memory that fails is told to `onProblem` and costs no answer. @throws AmpError as `ask`; AMP-2402 for a private ask to be shared. */
export async function askOrRecall(agent: Agent, init: RecallInit): Promise<RecalledResult> {
  if (init.isShared === true && init.isPrivate === true)
    throw new AmpError('AMP-2402', 'A private ask cannot be shared.');
  const startedAtMs = Date.now();
  const memory = openMemory(agent, init.memory ?? 'commons');
  const tell = (problem: unknown): undefined => void init.onProblem?.(problem);
  const mayRecall = init.isFresh !== true && init.only === undefined && isLasting(init.query);
  const earlier = mayRecall ? await recall(agent, memory, init).catch(tell) : undefined;
  if (earlier !== undefined) {
    if (init.isShared === true && earlier.entity === undefined)
      await keep(agent, memory, init, earlier).catch(tell);
    const {
      result: { spent: _, ...result },
      ...remembered
    } = earlier;
    return { ...result, durationMs: Date.now() - startedAtMs, remembered };
  }
  const restsOn = (await findKnown(memory, init.query).catch(tell)) ?? [];
  const result = await workOut(agent, init, restsOn);
  const judges = new Set(result.contributions.flatMap((one) => one.judgedBy));
  const verifiedBy = [...judges].map((did) => result.names.get(did) ?? did);
  await keep(agent, memory, init, {
    question: init.query,
    at: Date.now(),
    verifiedBy,
    restsOn,
    result,
  }).catch(tell);
  return result;
}

/** The asker's own answer before anybody else's, and of those the latest. */
async function recall(agent: Agent, memory: Memory, init: RecallInit): Promise<KeptAnswer | undefined> {
  const key = keyOfAnswer(agent, init);
  const fromMs = Math.max(0, Math.ceil(Date.now() - (init.ageMsMax ?? 24 * 3_600_000)));
  const own = init.answers && loadOwn(init.answers, key);
  const shared = await findShared(memory, key, fromMs);
  const kept = [own, ...shared.toSorted((a, b) => b.at - a.at)].find(
    (one) => one !== undefined && one.at >= fromMs && isSameQuestion(one.question, init.query),
  );
  if (kept === undefined) return undefined;
  const isWithdrawn = kept.entity !== undefined && !shared.some((one) => one.entity === kept.entity);
  const doubt = isWithdrawn ? 'it was retracted or disputed' : await findDoubt(agent, memory, init, kept);
  if (doubt === undefined) return kept;
  init.onNote?.(`does not take the earlier answer: ${doubt}`);
  return undefined;
}

async function findDoubt(
  agent: Agent,
  memory: Memory,
  init: RecallInit,
  { question, restsOn, result }: KeptAnswer,
): Promise<string | undefined> {
  if (init.review === true && !result.view.isReviewRequired) return 'it was not reviewed';
  const change = describeChange(restsOn, await findKnown(memory, question));
  if (change !== undefined) return change;
  const team = result.offers.map((offer) => offer.agent);
  if (team.length > 0 && (await agent.listAgents(team)).length === 0)
    return 'none of its agents is known here';
  const files = new Map(
    result.contributions.flatMap(({ attachments, author }) =>
      attachments.map(({ sha256 }) => [sha256, author]),
    ),
  );
  const fetched = await Promise.allSettled(
    [...files].map(([sha256, author]) => agent.blobs.get({ sha256 }, author)),
  );
  return fetched.some((one) => one.status === 'rejected') ? 'its files cannot be fetched' : undefined;
}

async function workOut(agent: Agent, init: RecallInit, found: readonly GivenClaim[]): Promise<JobResult> {
  // The context goes to all who hear the question, so nothing of a closed space is put there.
  const known = (init.memory ?? 'commons') === 'commons' ? found : [];
  for (const one of known) init.onNote?.(`gives the team as known (${one.status}): ${one.text}`);
  let finish: ReturnType<typeof recordJob> | undefined;
  let result: JobResult | undefined;
  try {
    result = await ask(agent, {
      ...init,
      ...(known.length === 0 ? {} : { context: { known, ...init.context } }),
      onSpace(space) {
        // Who only reads along in another's job writes nothing there.
        if (space.view().asker === agent.did) finish = recordJob(agent, space, known);
        init.onSpace?.(space);
      },
    });
    return result;
  } finally {
    await finish?.(result).catch((problem: unknown) => init.onProblem?.(problem));
  }
}

/** Only a whole answer is kept; any other takes the earlier one away. */
async function keep(agent: Agent, memory: Memory, init: RecallInit, kept: KeptAnswer): Promise<void> {
  const { end, openConcerns, outdated, unread = [], troubles = [] } = kept.result;
  const isWhole =
    end === 'complete' && [openConcerns, outdated, unread, troubles].every((list) => list.length === 0);
  const isWorthIt = isWhole && isLasting(init.query);
  const key = keyOfAnswer(agent, init);
  if (init.answers !== undefined) saveOwn(init.answers, key, isWorthIt ? kept : undefined);
  if (init.isShared !== true) return;
  if (!isWorthIt)
    throw new AmpError(
      'AMP-2402',
      `The answer is not shared: ${isWhole ? 'the request is one for a deed, or about the moment' : 'it is not whole'}.`,
    );
  const entity = await share(memory, key, kept);
  if (init.answers !== undefined) saveOwn(init.answers, key, { ...kept, entity });
  init.onNote?.(`shared the answer in ${memory.space}`);
}
