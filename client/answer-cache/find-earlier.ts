/** Find an earlier answer to the same question, and see whether it still holds. */

import { type TextSimilarity, wordSimilarity } from '../../protocol/attention/index.ts';
import { composeAnswer } from '../answer/index.ts';
import type { Agent } from '../connection/index.ts';
import type { Memory } from '../graph/index.ts';
import type { AskInit } from '../job/index.ts';
import { describeEdit } from './answer-authors.ts';
import {
  type AnswerStore,
  findShared,
  isKeptApart,
  type KeptAnswer,
  listOwnQuestions,
  loadOwn,
  type Remembered,
  topicOfAsk,
} from './cached-answers.ts';
import { describeChange, findClaimedSince, findKnown } from './known-claims.ts';
import {
  createMatcher,
  isAboutAsker,
  listBases,
  listSimilar,
  rewordedCharsMax,
  type Synonyms,
} from './question/index.ts';

/** The answer to a question that may be the same. It still holds; the asker decides whether it fits. */
export interface SimilarAnswer extends Remembered {
  readonly job: string;
  readonly answer: string;
  /** What keeps the two questions apart: their words without a counterpart, or what else differs. */
  readonly difference: string;
}

/** An answer to give, or why none is given. */
interface Earlier {
  readonly kept?: KeptAnswer;
  readonly doubt?: string | undefined;
  readonly similar?: readonly SimilarAnswer[];
  /** Who answered this or a similar question. */
  readonly makers?: readonly string[];
}

export interface RecallInit extends AskInit {
  /** Where this asker's own answers are kept; give each person a store of their own. @default nowhere */
  readonly answers?: AnswerStore;
  /** The space whose claims and shared answers are looked at. @default 'commons' */
  readonly memory?: string;
  /** Which words may stand for each other: `openSynonyms()` of `ampmesh/node`. @default the common ones */
  readonly synonyms?: Synonyms;
  /** Finds a similar earlier question: `createWordSimilarity()` of `ampmesh/node`. @default by shared words */
  readonly similarity?: TextSimilarity;
  /** Called before the job begins, with the nearest first. */
  readonly onSimilar?: (similar: readonly SimilarAnswer[]) => void;
  /** It asks for knowledge, although it may read as an order: "petg nozzle temp". */
  readonly isQuestion?: boolean;
  /** Work it out anew. */
  readonly isFresh?: boolean;
  /** Write question and answer into that memory, for all who read it. */
  readonly isShared?: boolean;
  /** The name under which it is shared. */
  readonly sharerName?: string | undefined;
  /** An older answer is not given again. @default a day */
  readonly ageMsMax?: number | undefined;
  /** What is given to the team, and why an earlier answer was not taken, in words. */
  readonly onNote?: (note: string) => void;
}

/** Earlier questions that are compared word by word, which takes a millisecond or more each: those with most words in common. */
const comparedMax = 24;
/** The nearest may be the very opposite of what is asked, and the next the one that was meant. */
const similarMax = 3;
/** Attached files are searched for two synonyms up to this size in all. */
const searchedBytesMax = 8 * 2 ** 20;

/** The asker's own answer before anybody else's, and of those the latest. */
export async function findEarlier(agent: Agent, memory: Memory, init: RecallInit): Promise<Earlier> {
  const topic = topicOfAsk(agent, init);
  const fromMs = Math.max(0, Math.ceil(Date.now() - (init.ageMsMax ?? 24 * 3_600_000)));
  const match = matcherOf(init);
  const own = listSameOwn(topic, init);
  const shared = await findShared(memory, topic, init.query, fromMs);
  const others = isAboutAsker(init.query) ? [] : shared.filter(({ question }) => !isAboutAsker(question));
  const doubtOf = async (kept: KeptAnswer) =>
    kept.entity !== undefined && !shared.some((one) => one.entity === kept.entity)
      ? 'it was retracted or disputed'
      : findDoubt(agent, memory, init, kept);
  const kept = [own, others.filter(({ question }) => match(question).difference === undefined)]
    .flatMap((some) => some.toSorted((a, b) => b.at - a.at))
    .find(({ at }) => at >= fromMs);
  if (kept !== undefined) {
    const doubt = (await findTwoThings(agent, init, match(kept.question).exchanged)) ?? (await doubtOf(kept));
    if (doubt !== undefined)
      return {
        doubt: `the earlier answer is not taken: ${doubt}`,
        makers: kept.makers.map(({ did }) => did),
      };
    const claimedSince = await findClaimedSince(
      memory,
      [kept.question, composeAnswer(kept.result).text],
      kept.at,
    );
    return { kept: { ...kept, claimedSince } };
  }
  const { answers } = init;
  const questions = [
    ...(answers ? listOwnQuestions(answers, topic) : []),
    ...others.map((one) => one.question),
  ];
  const near = listSimilar(init.query, [...new Set(questions)], init.similarity)
    .slice(0, comparedMax)
    .flatMap(
      (text) =>
        (answers && loadOwn(answers, topic, text)) ?? others.find((one) => one.question === text) ?? [],
    );
  const shown = (own.length > 0 ? own : near).slice(0, similarMax);
  const doubts = await Promise.all(shown.map(doubtOf));
  const similar = shown
    .filter((_, at) => doubts[at] === undefined)
    .map(({ result, makers: _makers, ...source }) => ({
      ...source,
      job: result.id,
      answer: composeAnswer(result).text,
      difference: match(source.question).difference ?? 'its time: that answer is older than --max-age allows',
    }));
  const makers = shown.flatMap((one) => one.makers.map(({ did }) => did));
  if (own.length > 0) return { similar, makers, doubt: 'the earlier answer is too old' };
  const [first] = similar;
  const doubt =
    first &&
    `an earlier question differs in ${first.difference}. If it asks the same, add --same-as with its words: "${first.question}"`;
  return { similar, makers, doubt };
}

/** The asker's answers to this question in any wording. */
export function listSameOwn(topic: string, init: RecallInit): readonly KeptAnswer[] {
  const { answers, query } = init;
  if (answers === undefined) return [];
  const match = matcherOf(init);
  const nearest = listOwnQuestions(answers, topic)
    .map((text) => ({ text, nearness: wordSimilarity(query.slice(0, rewordedCharsMax), text) }))
    .sort((a, b) => b.nearness - a.nearness)
    .slice(0, comparedMax);
  return [...new Set([query, ...nearest.map(({ text }) => text)])]
    .filter((question) => match(question).difference === undefined)
    .flatMap((question) => loadOwn(answers, topic, question) ?? []);
}

function matcherOf({ answers, query, synonyms, isQuestion, files = [] }: RecallInit) {
  const match = createMatcher(query, { synonyms, isQuestion, hasFiles: files.length > 0 });
  return (earlier: string): ReturnType<typeof match> =>
    answers !== undefined && isKeptApart(answers, earlier, query)
      ? { difference: 'what it asks, by your rating', exchanged: [] }
      : match(earlier);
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
