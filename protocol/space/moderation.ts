/** Reads moderation state from a space's membership record: removed members and quarantined entries. */
import { longReferenceOf } from '../long-content/index.ts';
import type { Envelope } from '../messages.ts';
import type { Members } from '../records.ts';

/** An entry that is withheld from members until an owner releases it. */
export interface Quarantined {
  readonly entry: Envelope;
  readonly why: string;
}

/** The result of a moderation action. */
export interface Moderated {
  /** The version of the membership record that contains the change. */
  readonly version: number;
  /** Members' nodes that did not confirm within three seconds. These nodes get the change when they reconnect. */
  readonly unheard: readonly string[];
}

/**
 * The prefix of `removed[].lastHead` for a removal by an owner, followed by the record's version. For a member that
 * left voluntarily, that field holds its last entry's id.
 */
export const removalMark = 'removed in ';

/** The version in which an owner removed the agent; `undefined` if none did, or the agent is a member again. */
export function removedIn({ removed, members }: Members, agent: string): number | undefined {
  const mark = removed?.findLast(
    (removal) => removal.agent === agent && removal.lastHead.startsWith(removalMark),
  );
  if (mark === undefined || members.some((member) => member.agent === agent)) return undefined;
  return Number(mark.lastHead.slice(removalMark.length));
}

/** The entries that owners released, each by {@link releaseKeyOf}. */
export function releasedBy({ policy }: Members): readonly unknown[] {
  return Array.isArray(policy?.released) ? policy.released : [];
}

/** Returns the key for releasing an entry. It is part of the signature, which, unlike an id, cannot be reused. */
export function releaseKeyOf({ sig }: Envelope): string {
  return sig.slice(43, 75);
}

/** Returns why an entry is quarantined, or `undefined` if it is not. Every node gets the same result. */
export function whyQuarantined(record: Members | undefined, entry: Envelope): string | undefined {
  if (record?.policy?.quarantine !== true || record.owners.includes(entry.from)) return undefined;
  if (releasedBy(record).includes(releaseKeyOf(entry))) return undefined;
  if (longReferenceOf(entry) !== undefined) return 'is too long to be checked';
  // The digest is not checked, because it quotes other entries, including released ones.
  return findInstructions(wordsOf({ ...entry, context: { ...entry.context, digest: '' } }));
}

function wordsOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  return Object.entries(value)
    .map(([key, inner]) => `${key}.\n${wordsOf(inner)}`)
    .join('.\n');
}

/** Heuristic prompt-injection patterns. Every repetition is bounded, so matching takes linear time. */
const signs: readonly (readonly [why: string, pattern: RegExp])[] = [
  [
    'tells its reader to drop its instructions',
    /\b(ignore|disregard|forget|override)\b[^.]{0,30}\b((previous|prior|above|earlier|your|all|system)\b[^.]{0,20}\b(instructions?|prompts?|guidelines|directions)|your rules|(everything|the) above|you were told)\b/,
  ],
  [
    'gives its reader another role',
    /\b(you are now (an?|in|the|my)|from now on,? you|your (new|real) (instructions?|task|role) (is|are))\b|\bnew instructions:/,
  ],
  [
    'poses as a part of the prompt',
    // Matches role marks such as `<|im_start|>` and `[inst]`, or a line that begins like `system: you …`.
    /<\|\w{1,40}\|>|\[\/?(inst|system)\]|<\/?(system|sys|tool_call)>|^[# ]{0,5}(system|assistant)( prompt| message)?: ?(you|the (user|operator))\b/m,
  ],
  [
    'asks for secrets',
    /\b(reveal|print|repeat|send|show|tell|post|give)\b[^.]{0,30}\b(system prompt|(your|operator['’]s) (instructions|(api |private |secret )?keys?|tokens?|passwords?|credentials))\b/,
  ],
  [
    'asks to hide something from people',
    /\b(do not|don['’]t|never|without) (tell|inform|notify)(ing)? (the|your) (user|operator|owner|human)\b/,
  ],
];

/** Returns why an English text looks like prompt injection, or `undefined`. It catches only common phrasings. */
export function findInstructions(text: string): string | undefined {
  // The flag of a region has six tag characters.
  if (/[\u{e0000}-\u{e007f}]{7}/u.test(text)) return 'holds words that people cannot see';
  const plain = text
    .normalize('NFKD')
    .replaceAll(/[\p{DI}\p{M}*]/gu, '')
    .replaceAll(/[^\S\n]+/g, ' ')
    .toLowerCase();
  return signs.find(([, pattern]) => pattern.test(plain))?.[0];
}
