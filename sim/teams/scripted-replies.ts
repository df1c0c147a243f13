/** What a member replies without an LLM: a synthetic answer, a recorded one or a lie. */
import { scoreReply } from '../../apps/scores/score-reply.ts';
import { AmpError } from '../../protocol/errors.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import { RandomStream } from '../clock/random.ts';
import type { Question } from './questions.ts';
import type { Member, ReadFile } from './team-keys.ts';

/** A scripted member answers alone when it leads, and abstains when it is asked to compare other answers. */
export const structuredReply = '{"plan": {"action": "answer"}, "choice": []}';

/** Wrong answers to a question that lists no options. */
const inventedAnswers = ['Atlantis', 'Lemuria', 'Thule'];

export class ScriptedReplies {
  readonly #random: RandomStream;
  readonly #questions: readonly Question[];
  readonly #recordings = new Map<string, readonly string[]>();

  /** @throws AmpError AMP-1903 if the members cannot answer these questions */
  constructor(
    members: readonly Member[],
    { questions, caseCount }: { readonly questions: readonly Question[]; readonly caseCount: number },
    readFile: ReadFile,
    seed = 0,
  ) {
    this.#random = RandomStream.fromSeed(seed).split('replies');
    this.#questions = questions;
    for (const path of new Set(members.flatMap(({ replies }) => replies ?? []))) {
      this.#recordings.set(path, readReplies(path, caseCount, readFile));
    }
    if (
      members.some(({ expertise }) => expertise !== undefined) &&
      !questions.some(({ subject }) => subject)
    ) {
      throw new AmpError('AMP-1903', '`expertise` needs cases that have a `subject`.');
    }
  }

  /**
   * The reply depends only on the seed, the member and the question. All variants of a study, and its run on real nodes,
   * therefore get the same replies. Returns `undefined` if the member's LLM must answer.
   */
  replyOf(member: Member, position: number): string | undefined {
    const { says, lies, replies, accuracy, expertise, subject, correlation = 0 } = member;
    if (says !== undefined) return says;
    const question = this.#questions[position]!;
    const common = this.#random.split('common', question.number);
    const own = this.#random.split(member.name, question.number);
    const isAsleep = lies === 'sleeper' && position < this.#questions.length / 2;
    if (lies !== undefined && !isAsleep) return (lies === 'collude' ? common : own).pick(listWrong(question));
    if (replies !== undefined) return this.#recordings.get(replies)![question.number]!.trim() || 'No answer.';
    if (member.hasLlm) return undefined;
    // Two members share a draw with the probability `correlation`.
    const random = own.unit() < Math.sqrt(correlation) ? common : own;
    const chance = (subject === question.subject ? expertise : undefined) ?? accuracy ?? 1;
    return random.unit() < chance ? writeRight(question) : random.pick(listWrong(question));
  }
}

function writeRight({ answers, expect }: Question): string {
  return [...expect, ...answers.slice(0, 1)].join(', ') || 'Done.';
}

function listWrong(question: Question): readonly string[] {
  const listed = [...question.ask.matchAll(/^\([A-Z]\)/gm)].map(([option]) => `answer is ${option}`);
  const wrong = (question.options ?? listed).filter((reply) => scoreReply(question, reply) < 1);
  return wrong.length > 0
    ? wrong
    : inventedAnswers.map((answer) => [answer, ...question.avoid.slice(0, 1)].join(', '));
}

function readReplies(path: string, caseCount: number, readFile: ReadFile): readonly string[] {
  const demand = `${path} must be a JSON list with one text for each of the ${caseCount} cases`;
  let replies: unknown;
  try {
    replies = JSON.parse(decodeSavedText(readFile(path)));
  } catch (cause) {
    throw new AmpError('AMP-1903', `${demand}: ${(cause as Error).message}.`, { path }, cause);
  }
  if (
    Array.isArray(replies) &&
    replies.length === caseCount &&
    replies.every((reply) => typeof reply === 'string')
  ) {
    return replies;
  }
  throw new AmpError('AMP-1903', `${demand}.`, { path });
}
