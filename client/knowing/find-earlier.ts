/** Find an earlier answer to the same question, and see whether it still holds. */
import type { Agent } from '../connection/index.ts';
import type { AskInit } from '../job/index.ts';
import type { Memory } from '../memory/index.ts';
import {
  type AnswerStore,
  findShared,
  type KeptAnswer,
  listOwnQuestions,
  loadOwn,
  topicOfAsk,
} from './kept-answers.ts';
import { describeChange, findKnown } from './known-claims.ts';
import { isAboutAsker } from './lasting.ts';
import { describeEdit } from './makers.ts';
import { matchQuestions, readQuestion } from './same-question.ts';
import { listBases, type Synonyms } from './same-word.ts';
import { describeSimilar } from './similar-question.ts';

export interface RecallInit extends AskInit {
  /** Where this asker's own answers are kept; give each person a store of their own. @default nowhere */
  readonly answers?: AnswerStore;
  /** The space whose claims and shared answers are looked at. @default 'commons' */
  readonly memory?: string;
  /** Which words may stand for each other: `openSynonyms()` of `ampmesh/node`. @default a few listed ones */
  readonly synonyms?: Synonyms;
  /** Work it out anew. */
  readonly isFresh?: boolean;
  /** Write question and answer into that memory, for all who read it. */
  readonly isShared?: boolean;
  /** The name under which it is shared. */
  readonly sharerName?: string | undefined;
  /** An older answer is not given again. @default a day */
  readonly ageMsMax?: number;
  /** What is given to the team, and why an earlier answer was not taken, in words. */
  readonly onNote?: (note: string) => void;
}

/** Attached files are searched for two synonyms up to this size in all. */
const searchedBytesMax = 8 * 2 ** 20;

/** The asker's own answer before anybody else's, and of those the latest. A text says why it is not taken. */
export async function findEarlier(
  agent: Agent,
  memory: Memory,
  init: RecallInit,
): Promise<KeptAnswer | string | undefined> {
  const topic = topicOfAsk(agent, init);
  const fromMs = Math.max(0, Math.ceil(Date.now() - (init.ageMsMax ?? 24 * 3_600_000)));
  const asked = readQuestion(init.query, Boolean(init.files?.length));
  const match = (question: string) => matchQuestions(readQuestion(question), asked, init.synonyms);
  const own = listSameOwn(topic, init);
  const shared = await findShared(memory, topic, init.query, fromMs);
  const others = isAboutAsker(init.query) ? [] : shared.filter(({ question }) => !isAboutAsker(question));
  const kept = [own, others.filter(({ question }) => match(question))]
    .flatMap((some) => some.toSorted((a, b) => b.at - a.at))
    .find(({ at }) => at >= fromMs);
  if (kept === undefined) {
    if (own.length > 0) return 'the earlier answer is too old';
    const { answers } = init;
    const questions = others.map(({ question }) => question);
    const isKept = (one: string) =>
      questions.includes(one) || ((answers && loadOwn(answers, topic, one))?.at ?? -1) >= fromMs;
    return describeSimilar(
      init.query,
      [...(answers ? listOwnQuestions(answers, topic) : []), ...questions],
      isKept,
    );
  }
  const isWithdrawn = kept.entity !== undefined && !shared.some((one) => one.entity === kept.entity);
  const doubt = isWithdrawn
    ? 'it was retracted or disputed'
    : ((await findTwoThings(agent, init, match(kept.question) ?? [])) ??
      (await findDoubt(agent, memory, init, kept)));
  return doubt === undefined ? kept : `the earlier answer is not taken: ${doubt}`;
}

/** The asker's answers to this question in any wording. */
export function listSameOwn(
  topic: string,
  { answers, query, synonyms, files = [] }: RecallInit,
): readonly KeptAnswer[] {
  if (answers === undefined) return [];
  const asked = readQuestion(query, files.length > 0);
  return [...new Set([query, ...listOwnQuestions(answers, topic)])]
    .filter((question) => matchQuestions(readQuestion(question), asked, synonyms))
    .flatMap((question) => loadOwn(answers, topic, question) ?? []);
}

/** A table may have a column "client" and a column "customer": words that both stand in the files are no synonyms. */
async function findTwoThings(
  agent: Agent,
  { files = [] }: RecallInit,
  exchanged: readonly (readonly [string, string])[],
): Promise<string | undefined> {
  if (exchanged.length === 0 || files.length === 0) return undefined;
  const isSmall = files.reduce((sum, file) => sum + file.bytes, 0) <= searchedBytesMax;
  const contents = isSmall ? await Promise.all(files.map((file) => agent.blobs.get(file))) : [];
  // Without the zeros, English words of UTF-16 read as those of UTF-8.
  const text = contents
    .map((bytes) => new TextDecoder().decode(bytes))
    .join(' ')
    .replaceAll('\0', '')
    .toLowerCase();
  const isSearchable = isSmall && !text.includes('\x01');
  const mayOccur = (word: string) => !isSearchable || listBases(word).some((base) => text.includes(base));
  const pair = exchanged.find((words) => words.every(mayOccur));
  return pair && `"${pair[0]}" and "${pair[1]}" may be two things in the files`;
}

async function findDoubt(
  agent: Agent,
  memory: Memory,
  init: RecallInit,
  { question, restsOn, result, makers }: KeptAnswer,
): Promise<string | undefined> {
  if (init.review === true && !result.view.isReviewRequired) return 'it was not reviewed';
  const change =
    describeChange(restsOn, await findKnown(memory, question)) ?? (await describeEdit(agent, makers));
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
