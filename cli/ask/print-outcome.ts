/** Prints a job's answer and how it ended, and gives its exit code. */
import { isPassagesOnly } from '../../apps/jobs/answer/index.ts';
import { describeMissing } from '../../client/connection/index.ts';
import { describeLacks, judgeEnd, verdicts } from '../../protocol/job/verdict.ts';
import { describeRemembered } from '../answer-cache/cached-ask.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, json, note, print } from '../terminal/screen.ts';
import { describeSpending } from './budget.ts';
import { summariseJob } from './job-summary.ts';
import type { AskOutcome } from './run-ask.ts';
import { showMarkdown } from './show-markdown.ts';

export function printOutcome(outcome: AskOutcome, intent: string, isJson: boolean): void {
  const { result, answer, files } = outcome;
  if (isJson) print(json({ ...summariseJob(result, intent, answer), end: endOf(outcome), files }));
  else {
    note('');
    print(block(showMarkdown(answer.text, process.stdout)));
    note('', ...describeEnd(outcome));
  }
}

/** A stored result of an earlier release may be `complete` despite an unread file. */
const endOf = ({ result, lost }: Pick<AskOutcome, 'result' | 'lost'>) =>
  judgeEnd(result.end, { unread: result.unread, lost });

/** Maps a job's outcome to an exit code. Only a job that finished with all its parts is a success. */
export function exitCodeOfJob(outcome: Pick<AskOutcome, 'result' | 'lost'>): number {
  return exitCodes[verdicts[endOf(outcome)].exit];
}

export const isRemembered = (result: AskOutcome['result']): boolean => 'remembered' in result;

/** The first line below an answer. It says "Complete" only if the answer lacks nothing. */
function describeVerdict({ result, answer, lost }: Pick<AskOutcome, 'result' | 'answer' | 'lost'>): string {
  const end = endOf({ result, lost });
  const words = (end === 'complete' && describeLacks(answer)) || verdicts[end].words;
  const opening = `${words} after ${(result.durationMs / 1_000).toFixed(1)} s`;
  if (answer.parts.length === 0) return `${opening}; nobody contributed.`;

  // The requester itself quotes the passages that no agent has used.
  const others = answer.parts.filter(({ contribution }) => contribution.author !== result.view.asker);
  const authors = [...new Set(others.map(({ by }) => by))];
  return authors.length === 0 ? `${opening}.` : `${opening}; from ${authors.join(', ')}.`;
}

const filesShown = 6;

/** Describes how the job ended, what is missing, and where its files are. */
export function describeEnd({ result, answer, files, lost, earlier }: AskOutcome): readonly string[] {
  const rest = files.length - filesShown;
  const used = new Set(answer.parts.flatMap((part) => (part.isInAnswer ? part.contribution.references : [])));
  const aside = answer.parts.filter(
    (part) => !used.has(part.contribution.id) && !answer.text.includes(part.text),
  );
  const verdict = {
    failed: 'Not answered, because an agent or its LLM failed:',
    'not-found': 'Not found.',
    partial: 'Partly answered.',
    answered: 'Partly answered.',
  }[answer.outcome];
  return [
    describeVerdict({ result, answer, lost }),
    ...(isPassagesOnly(answer) && answer.open.length === 0
      ? ['No LLM took part, so these are only matching passages. "ampmesh models" lists the shared LLMs.']
      : []),
    ...(aside.length === 0
      ? []
      : [`Further contributions by ${aside.map((part) => part.by).join(', ')} are in answer.md.`]),
    ...(result.end === 'needs-input' ? ['Reply with: ampmesh ask --continue "…"'] : []),
    // `ampmesh why` explains why an answer was not cached.
    ...(isRemembered(result) ? describeRemembered(result) : []),
    ...(result.end === 'incomplete' ? [verdict] : []),
    ...answer.open,
    ...(result.missing ?? []).map((agent) => `Left out: ${describeMissing(agent)}.`),
    ...lost,
    ...describeSpending(result),
    ...files.slice(0, filesShown).map((file) => `  ${file}`),
    ...(rest > 0 ? [`  and ${rest} more`] : []),
    ...(earlier === undefined ? [] : [`The previous result was moved to ${earlier}.`]),
  ];
}
