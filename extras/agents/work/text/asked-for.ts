/** Detects requests that ask for exactly one thing about a text, such as a short summary or all its links. */
import { type Domain, isProse, judgeDomain } from '../judge.ts';
import type { AttachmentFact, Judgement, Similarity } from '../work.ts';

export type EntityKind = 'link' | 'e-mail' | 'date' | 'money' | 'phone' | 'name';

const summaryWords =
  /\b(?:summar(?:y|i[sz]e)|sum (?:\w+ ){0,3}up|gist|tl;?dr|in a nutshell|in short|short version|boil (?:\w+ ){1,3}down|in (?:a few|a couple of|\w+|\d+) (?:\w+ )?sentences?)\b/i;
const entityWords: Readonly<Record<EntityKind, RegExp>> = {
  link: /\b(?:hyper)?links?\b|\burls?\b|\bweb ?(?:address(?:es)?|sites?|pages?)\b/i,
  'e-mail': /\be-?mails?\b|\bmail address(?:es)?\b/i,
  date: /\b(?:dates|deadlines)\b/i,
  money: /\b(?:amounts|prices|sums of money)\b/i,
  phone: /\b(?:tele)?phone(?: numbers?|s)\b/i,
  name: /\bnames\b|\b(?:people|persons|companies|who) (?:is |are )?(?:mentioned|named)\b/i,
};
const listing = /\b(?:extract|list|pull|find|give|get|show|collect|which|what|who|all|every)\b/i;
/** Words that indicate a broader request, which needs a team. */
const more = /\b(?:report|charts?|analy[sz]e|analysis|stands? out|keywords?|translate|compare|tables?)\b/i;

/** The kinds of thing that are to be listed; none when something else is asked for as well. */
export function kindsAskedFor(intent: string): readonly EntityKind[] {
  if (more.test(intent) || summaryWords.test(intent) || !listing.test(intent)) return [];
  return (Object.keys(entityWords) as EntityKind[]).filter((kind) => entityWords[kind].test(intent));
}

export function isSummaryAskedFor(intent: string): boolean {
  if (more.test(intent) || !summaryWords.test(intent)) return false;
  return !(listing.test(intent) && Object.values(entityWords).some((words) => words.test(intent)));
}

const numbers = ['one', 'two', 'three', 'four', 'five', 'six', 'seven', 'eight', 'nine', 'ten'];
const sentenceCount = new RegExp(`\\b(\\d+|${numbers.join('|')}) (?:\\w+ )?sentences?\\b`, 'i');

/** "In three short sentences"; `undefined` when no number is named. */
export function sentencesAskedFor(intent: string): number | undefined {
  const said = sentenceCount.exec(intent)?.[1]?.toLowerCase() ?? '';
  const count = /^\d+$/.test(said) ? Number(said) : numbers.indexOf(said) + 1;
  return count >= 1 && count <= 50 ? count : undefined;
}

/** Returns a high-confidence, self-sufficient offer if exactly this was asked for. Otherwise judges as usual. */
export function judgeText(
  domain: Domain,
  asked: { intent: string; attachments: readonly AttachmentFact[]; similarity: Similarity },
  isAskedFor: boolean,
): Judgement | null {
  const reads = asked.attachments.filter(isProse).map((fact) => fact.name);
  if (!isAskedFor || reads.length === 0) return judgeDomain(domain, asked);
  return { confidence: 0.97, offer: `${domain.offer} (${reads.join(', ')})`, reads, suffices: true };
}
