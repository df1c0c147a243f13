/** The results of a vote on each of many items, and their table for people. */
import { stringifyCsv } from '../formatting/csv.ts';
import type { Asked, ReplyTally } from '../selection/index.ts';
import type { TeamView } from './team.ts';

export const labelsFile = 'labels.csv';
export const resultsFile = 'results.jsonl';

/** One line of `results.jsonl`. */
export interface LabelledItem {
  /** The file, and the line or section in it. */
  readonly item: string;
  /** The position of its file among the attachments. */
  readonly file: number;
  readonly text: string;
  /** `null` if no voter answered. */
  readonly result: string | null;
  /** `null` if there is too little evidence. */
  readonly confidence: number | null;
  readonly isTied: boolean;
  /** A person gave or confirmed the label, so nobody voted. */
  readonly isChecked?: true;
  /** The voters whose answer was needed, but that failed, were gone or stated none. */
  readonly missing: readonly string[];
  /** Why it has no label, or why its label rests on only a part of it. */
  readonly problem?: string;
  /** The winner first. */
  readonly votes: readonly { readonly label: string; readonly by: readonly string[] }[];
}

/** The result of one item, from its tally and the voters' notes on it. */
export function describeVotes(
  tally: ReplyTally | undefined,
  bids: TeamView['bids'],
  notes: TeamView['items'] = [],
): Omit<LabelledItem, 'item' | 'file' | 'text'> {
  const { answers = [], confidence, isTied = false, missing = [] } = tally ?? {};
  const namesOf = (places: readonly number[]) => places.map((place) => bids[place]!.name);
  const problem =
    answers.length === 0
      ? notes.findLast(({ isFailed }) => isFailed)?.text
      : notes.flatMap(({ notices = [] }) => notices)[0];
  return {
    result: answers[0]?.label ?? null,
    confidence: problem === undefined ? (confidence ?? null) : null,
    isTied,
    votes: answers.map(({ label, voters }) => ({ label, by: namesOf(voters) })),
    missing: namesOf(missing),
    ...(problem !== undefined && { problem }),
  };
}

/** A person edits `label` and `checked`. `voted`, `question` and `options` let the edited file be read as cases. */
export const labelColumns = [
  'item',
  'text',
  'label',
  'confidence',
  'dissent',
  'checked',
  'voted',
  'question',
  'options',
  'problem',
];

/** The header and a row for each item, the most doubtful first. Without a confidence, the voters' agreement decides. */
export function listLabelRows(
  items: readonly LabelledItem[],
  { text: question, options = [] }: Asked,
): string[][] {
  function certaintyOf({ result, confidence, votes, problem }: LabelledItem): number {
    const count = votes.reduce((sum, { by }) => sum + by.length, 0);
    return result === null || problem !== undefined ? -1 : (confidence ?? votes[0]!.by.length / (count + 1));
  }
  const rows = items
    .toSorted((a, b) => certaintyOf(a) - certaintyOf(b))
    .map(({ item, text, result, confidence, votes, missing, isChecked, problem = '' }) => {
      const others = [
        ...votes.slice(1),
        ...(missing.length > 0 ? [{ label: 'no answer', by: missing }] : []),
      ];
      const dissent = others.map(({ label, by }) => `${label} (${by.join(', ')})`);
      const label = result ?? '';
      return [
        item,
        text,
        label,
        confidence?.toFixed(2) ?? '',
        dissent.join('; '),
        isChecked ? 'x' : '',
        label,
        question,
        options.join(','),
        problem,
      ];
    });
  return [labelColumns, ...rows];
}

/** Excel recognises UTF-8 by the byte order mark. */
export function writeLabels(rows: readonly (readonly string[])[]): string {
  return `\ufeff${stringifyCsv(rows)}`;
}
