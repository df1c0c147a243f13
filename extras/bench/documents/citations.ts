/**
 * `bench citations`: how often the check of an answer finds a planted fault, and how often it warns of a correct answer.
 * The sources in `cited-answers.jsonl` are passages of `examples/company`. `--data` may name
 * `calculated-answers.jsonl`, whose right answers need arithmetic. The answers and faults are model-written.
 */
import { readFileSync } from 'node:fs';
import { checkCitations, countUncited, listCitations } from '../../../apps/documents/client/index.ts';
import { atLeast, atMost, type BenchReport, describeMachine } from '../report.ts';

interface CitedAnswer {
  readonly question: string;
  /** Each begins with its label, as in a prompt. */
  readonly sources: readonly string[];
  readonly answer: string;
  /** The same answer with one fault of the kind `fault`. */
  readonly faulty: string;
  readonly fault: string;
}

export function runCitationsBench(data?: string, progress?: (line: string) => void): BenchReport {
  const cases: CitedAnswer[] = readFileSync(data ?? new URL('cited-answers.jsonl', import.meta.url), 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  const missed = cases.filter((one) => listWarnings(one, one.faulty).length === 0);
  const warned = cases.filter((one) => listWarnings(one, one.answer).length > 0);
  for (const one of missed) progress?.(`missed ${one.fault}: ${one.faulty}`);
  for (const one of warned) progress?.(`${listWarnings(one, one.answer).join('. ')}, in: ${one.answer}`);
  const [caughtShare, warnedShare] = [1 - missed.length / cases.length, warned.length / cases.length];
  return {
    bench: 'citations',
    machine: describeMachine(),
    figures: { answers: cases.length, caughtShare, warnedShare },
    goals: [atLeast('caughtShare', caughtShare, 0.95), atMost('warnedShare', warnedShare, 0.05)],
  };
}

function listWarnings({ question, sources }: CitedAnswer, text: string): readonly string[] {
  const init = { sources, background: [question] };
  const faults = checkCitations(text, init).map(({ problem }) => problem);
  return listCitations(text).length === 0 || countUncited(text, init) > 0
    ? ['No citation', ...faults]
    : faults;
}
