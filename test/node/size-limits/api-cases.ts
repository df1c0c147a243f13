/** Generates the texts that are put into the agent API, as plain data that both clients replay. */

import { fieldsOf } from '../../../protocol/fields-of.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { drawLength, type TextKind, textKinds } from './texts.ts';

/**
 * Each place of the API, with the field that its refusal must name, and the greatest length of a plain text there.
 * A place without a length takes megabytes.
 */
export const apiPlaces = {
  question: { field: 'question', lengthMax: 65_536 },
  bftQuestion: { field: 'question', lengthMax: 65_536 },
  option: { field: 'options', lengthMax: 256 },
  goal: { field: 'goal' },
  partKey: { field: 'parts', lengthMax: 100 },
  partInput: { field: 'input' },
  partError: { field: 'error' },
  input: { field: 'input' },
  inputKey: { field: 'input' },
  result: { field: 'result' },
  error: { field: 'error' },
  mailResult: { field: 'content' },
  mailError: { field: 'reason' },
  broadcast: { field: 'query' },
  offer: { field: 'offer' },
  topic: { field: 'content' },
  contentKey: { field: 'content', lengthMax: 256 },
  claim: { field: 'text', lengthMax: 8_192 },
  subject: { field: 'subject', lengthMax: 256 },
  predicate: { field: 'predicate', lengthMax: 128 },
  value: { field: 'value' },
  search: { field: 'text', lengthMax: 1_000 },
  find: { field: 'text', lengthMax: 2_000 },
  trace: { field: 'location', lengthMax: 160 },
  description: { field: 'description|text', lengthMax: 500 },
} as const satisfies Record<string, { readonly field: string; readonly lengthMax?: number }>;

export type ApiPlace = keyof typeof apiPlaces;

export interface ApiCase {
  readonly place: ApiPlace;
  readonly kind: TextKind;
  readonly text: string;
}

/** How a case has ended. */
export interface ApiEnd {
  /** `wrong` means that the request seemed to work, but its text did not arrive. */
  readonly end: 'works' | 'refused' | 'wrong';
  readonly ms: number;
  readonly message: string;
}

const places = Object.keys(apiPlaces) as ApiPlace[];
const kinds = Object.keys(textKinds) as TextKind[];
const limitOf = (place: ApiPlace) => fieldsOf(apiPlaces[place]).lengthMax as number | undefined;

/** Consecutive seeds go through all places. */
export function drawApiCase(seed: number): ApiCase {
  const random = RandomStream.fromSeed(seed);
  const place = places[seed % places.length]!;
  const kind = kinds[random.below(kinds.length)]!;
  return { place, kind, text: textKinds[kind](drawLength(random, limitOf(place))) };
}

/** Plain texts at each stated limit, just above it, and above the limit of any text. */
export const boundaryCases: readonly ApiCase[] = places.flatMap((place) => {
  const limit = limitOf(place);
  const lengths = limit === undefined ? [1_001] : [limit, limit + 1, Math.max(limit, 1_000) + 2, 70_000];
  return lengths.map((length) => ({ place, kind: 'plain', text: textKinds.plain(length) }));
});

/** Half a character at the end of a short text. */
export const halfCharacterCases: readonly ApiCase[] = (['option', 'partKey'] as const).map((place) => ({
  place,
  kind: 'cutEmoji',
  text: textKinds.cutEmoji(20),
}));

/** A refusal may take a few round trips, and no timeout is that short. */
const refusalMsMax = 1_000;
/** A broadcast waits 2 s for offers, and an agent's start takes 3 s. */
const workMsMax = 7_000;

/** Returns what is wrong with the end of a case, if anything. */
export function judgeApiCase(
  { place, kind, text }: ApiCase,
  { end, ms, message }: ApiEnd,
  language: 'TypeScript' | 'Python',
): string[] {
  // Released Python programs may use any text as the key of a part.
  const limit = language === 'Python' && place === 'partKey' ? undefined : limitOf(place);
  const isPlain = kind === 'plain';
  const problems = [
    end === 'wrong' && 'its text was lost',
    ms > (end === 'refused' && place !== 'description' ? refusalMsMax : workMsMax) && `it took ${ms} ms`,
    end === 'works' && isPlain && text.length > (limit ?? Infinity) && 'it is above its stated limit',
    ...(end !== 'refused'
      ? []
      : [
          !/^AMP-\d{4}/.test(message) && 'the error has no code',
          !new RegExp(apiPlaces[place].field).test(message) && 'the error names no field',
          /question|option/i.test(place) && /\bfile\b/.test(message) && 'a vote takes no file',
          isPlain && text.length <= (limit ?? 30_000) && 'it is within its limit',
          isPlain &&
            limit !== undefined &&
            !message.includes(String(limit)) &&
            'the error names another limit',
        ]),
  ];
  return problems.flatMap((problem) =>
    problem ? `${place}, ${kind}, ${text.length}: ${problem} (${message.slice(0, 200)})` : [],
  );
}
