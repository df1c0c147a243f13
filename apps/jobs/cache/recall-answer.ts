/**
 * Reads and writes the answer cache. An answer is reused only for the same text, files, claims, agent versions and date, and only if
 * its job reports `isCacheable`. The wording of a request never decides.
 */

import type { Agent } from '../../../client/connection/index.ts';
import { openMemory } from '../../../client/graph/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { composeAnswer } from '../answer/index.ts';
import type { AskInit, JobResult } from '../job/index.ts';
import { type AnswerAuthor, listMakers } from './answer-authors.ts';
import {
  type CachedAnswer,
  forgetOwn,
  listOwnQuestions,
  loadOwn,
  type Remembered,
  saveOwn,
  shareAnswer,
  topicOfAsk,
} from './cached-answers.ts';
import { findEarlier, listSimilar, type RecallInit, type SimilarAnswer } from './find-earlier.ts';
import { findKnown, type GivenClaim } from './known-claims.ts';

export interface RecalledResult extends JobResult {
  /** Set if the answer came from the cache. */
  readonly remembered?: Remembered;
  /** The reason why no cached answer was used, or why this answer is not cached. */
  readonly notRemembered?: string;
  /** The answers that were passed to `onSimilar`. */
  readonly similar?: readonly SimilarAnswer[];
}

/** The result of the cache look-up before a job starts. */
export interface Recalled {
  /** The cached answer, if no job is needed. */
  readonly earlier?: RecalledResult;
  readonly doubt?: string | undefined;
  readonly similar?: readonly SimilarAnswer[];
  readonly makers?: readonly string[];
  readonly restsOn: readonly GivenClaim[];
  /** Extra context to pass to the job along with the request. */
  readonly given: Pick<AskInit, 'context'>;
}

/** Looks the request up in the cache, and finds the known claims that a new job would get. */
export async function recallAnswer(agent: Agent, init: RecallInit): Promise<Recalled> {
  const startedAtMs = Date.now();
  const memory = openMemory(agent, init.memory ?? 'commons');
  const mayRecall = init.isFresh !== true && !isSpecial(init);
  const {
    kept: found,
    doubt,
    similar = [],
    makers = [],
  } = (mayRecall ? await findEarlier(agent, memory, init).catch(tellTo(init)) : undefined) ?? {};
  if (found !== undefined) {
    if (init.isShared === true && found.entity === undefined) {
      await save(agent, init, found).catch(tellTo(init));
    }
    const {
      result: { spent: _spent, ...result },
      makers: _makers,
      shares: _shares,
      ...remembered
    } = found;
    return {
      earlier: { ...result, durationMs: Date.now() - startedAtMs, remembered },
      restsOn: found.restsOn,
      given: {},
    };
  }
  if (similar.length > 0 && init.onSimilar !== undefined) init.onSimilar(similar);
  else if (doubt !== undefined) init.onNote?.(`asks again; ${doubt}`);
  const restsOn = (await findKnown(memory, init.query).catch(tellTo(init))) ?? [];
  // Every receiver of the request sees its context, so claims of a closed space are not included.
  const known = (init.memory ?? 'commons') === 'commons' ? restsOn : [];
  for (const claim of known) init.onNote?.(`gives the team a known claim (${claim.status}): ${claim.text}`);
  return {
    doubt,
    similar,
    makers,
    restsOn,
    given: known.length === 0 ? {} : { context: { known, ...init.context } },
  };
}

interface Done extends Pick<CachedAnswer, 'result' | 'restsOn' | 'at' | 'shares'> {
  /** The agents as they were when the job began: an agent that is edited meanwhile must not count as the author. */
  readonly before?: readonly AnswerAuthor[] | undefined;
}

/** Caches a complete answer, replacing earlier ones. Resolves with the reason if it is not cached. */
export async function keepAnswer(
  agent: Agent,
  init: RecallInit,
  { before = [], ...done }: Done,
): Promise<string | undefined> {
  const { result } = done;
  // A detached job's options are known only from its result.
  const isExcluded = isSpecial(init) || isSpecial(result.view.team ?? {});
  if (isExcluded && init.isShared !== true) return undefined;
  const topic = topicOfAsk(agent, init);
  const earlier = init.answers && !isExcluded ? loadOwn(init.answers, topic, init.query) : undefined;
  if (earlier !== undefined) {
    if (earlier.at > done.at) return 'the cache already has a newer answer';
    forgetOwn(init.answers!, topic, init.query);
    if (init.isFresh === true && composeAnswer(earlier.result).text !== composeAnswer(result).text) {
      forgetSimilar(topic, init);
    }
  }
  const flaw = isExcluded
    ? 'it continues a conversation, or uses --vote, --each or a time window'
    : describeFlaw(result);
  if (flaw !== undefined) {
    if (init.isShared === true) {
      init.onProblem?.(new AmpError('AMP-2402', `The answer is not shared: ${flaw}.`));
    }
    return `this answer is not cached, because ${flaw}`;
  }
  const judges = new Set(result.contributions.flatMap((contribution) => contribution.judgedBy));
  const verifiedBy = [...judges].map((did) => result.names.get(did) ?? did);
  // Members that supplied facts or votes shaped the answer too, without a contribution of their own.
  const members = result.context.map((score) => score.agent).filter((did) => did !== result.view.asker);
  const holders = result.view.team?.facts?.flatMap(({ holder }) => holder ?? []) ?? [];
  const authors = [...result.contributions.map(({ author }) => author), ...members, ...holders];
  const known = [...before, ...(await listMakers(agent, authors))];
  const makers = [...new Set(authors)].flatMap((author) => known.find(({ did }) => did === author) ?? []);
  // Shared folders could change what an LLM answers, unless the request is about its own files.
  const shares = result.view.team === undefined || init.files?.length ? undefined : done.shares;
  await save(agent, init, { ...done, shares, question: init.query, verifiedBy, makers });
  return undefined;
}

/**
 * Evicts the cached answers to similar questions. It is called when an answer has changed, because they may be stale
 * too.
 */
function forgetSimilar(topic: string, init: RecallInit): void {
  const { answers } = init;
  for (const question of listOwnQuestions(answers!, topic)) {
    if (listSimilar(init, [question]).length > 0) forgetOwn(answers!, topic, question);
  }
}

/** These options change the answer, and are not part of the cache key. */
function isSpecial({
  conversation,
  vote,
  isByzantine,
  each,
  since,
  until,
}: Pick<AskInit, 'conversation' | 'vote' | 'isByzantine' | 'each' | 'since' | 'until'>): boolean {
  return Boolean(conversation?.length || vote || isByzantine || each || since || until);
}

function describeFlaw({
  end,
  isCacheable,
  openConcerns,
  outdated,
  troubles = [],
}: JobResult): string | undefined {
  if (end !== 'complete') return 'the job is not complete';
  if (openConcerns.length > 0) return 'a concern is open';
  if (outdated.length > 0) return 'a part builds on one that was replaced';
  if (troubles.length > 0) return 'an agent failed';
  return isCacheable === true
    ? undefined
    : 'it may depend on documents, tools, private context or the output of a command';
}

async function save(agent: Agent, init: RecallInit, kept: CachedAnswer): Promise<void> {
  const topic = topicOfAsk(agent, init);
  if (init.answers !== undefined) saveOwn(init.answers, topic, kept);
  if (init.isShared !== true) return;
  const memory = openMemory(agent, init.memory ?? 'commons');
  const entity = await shareAnswer(memory, topic, { ...kept, sharerName: init.sharerName });
  if (init.answers !== undefined) saveOwn(init.answers, topic, { ...kept, entity });
  init.onNote?.(`shared the answer in ${memory.space}`);
}

function tellTo(init: RecallInit): (problem: unknown) => undefined {
  return (problem) => void init.onProblem?.(problem);
}
