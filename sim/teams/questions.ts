/** The stream of questions that the simulated user asks. It is the same for every seed, so answers can be paired. */
import { type EvalCase, parseCases } from '../../apps/scores/cases.ts';
import { RandomStream } from '../clock/random.ts';
import { type ReadFile, subjects, type TeamScenario } from './team-keys.ts';

export interface Question extends EvalCase {
  /** Its position among the cases. A repeated question has the number of the original. */
  readonly number: number;
  readonly isVoted: boolean;
}

const letters = ['A', 'B', 'C', 'D'];

/** @throws AmpError AMP-1502 for invalid cases */
export function listQuestions({ cases = '', ask = {} }: TeamScenario, readFile: ReadFile) {
  const { limit, append, repeatShare = 0, voteShare = 1 } = ask;
  const random = RandomStream.fromSeed(0).split('questions');
  const all =
    typeof cases === 'string' ? parseCases(cases, readFile) : inventCases(cases, random.split('cases'));
  const numbers = ask.shuffle ? random.split('order').shuffle([...all.keys()]) : [...all.keys()];
  const questions: Question[] = [];
  for (const number of numbers.slice(0, limit)) {
    const own = random.split(number);
    const one = all[number]!;
    const text = append === undefined ? one.ask : `${one.ask} ${append}`;
    const isRepeat = own.unit() < repeatShare && questions.length > 0;
    questions.push(
      isRepeat ? own.pick(questions) : { ...one, ask: text, number, isVoted: own.unit() < voteShare },
    );
  }
  return { questions: questions as readonly Question[], caseCount: all.length };
}

function inventCases(
  { count, subjects: subjectCount = 1 }: Exclude<TeamScenario['cases'], string | undefined>,
  random: RandomStream,
): readonly EvalCase[] {
  const options = letters.map((letter, at) => `(${letter}) ${at + 1}`).join('\n');
  return Array.from({ length: count }, (_, at) => {
    const subject = subjects[at % subjectCount]!;
    const answers = [`answer is (${random.pick(letters)})`];
    const ask = `${subject}, number ${at + 1}\n${options}`;
    return { ask, answers, subject, attach: [], expect: [], avoid: [], facts: [] };
  });
}
