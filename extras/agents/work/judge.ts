/**
 * Decides whether a built-in agent can help, from the request's similarity to its capability and from the attached
 * files. Below its threshold it does not offer.
 */
import { type FileForm, formByName, formOf } from './file-form.ts';
import type { AttachmentFact, GivenFile, Judgement, Similarity } from './work.ts';

interface DomainWords {
  /** A description of the agent, and example requests for it. */
  readonly phrases: readonly string[];
  readonly offer: string;
}

/** A domain whose agent works on attached files. */
interface FileDomain extends DomainWords {
  readonly fits: (fact: AttachmentFact) => boolean;
  /** A pattern that the request must match, regardless of its files. */
  readonly asks?: RegExp;
}

/**
 * A domain that works from the request text alone. The text must contain its input, because similarity is too weak a
 * signal.
 */
interface WordDomain extends DomainWords {
  readonly fits: null;
  readonly finds: (intent: string) => boolean;
  /**
   * True if recognizable input (a cron line, "5 miles to km") is enough to select this domain, regardless of the other
   * words.
   */
  readonly findingIsEnough?: boolean;
}

export type Domain = FileDomain | WordDomain;

/** The cosine similarity below which a request counts as unrelated. */
export const meaningMin = 0.22;
/** The cosine similarity at which the confidence reaches its maximum. */
const meaningFull = 0.7;
/** The confidence of an agent that recognises the attached file but not the request's wording. */
const findingConfidence = 0.5;

/** Matches a request to write a report, but not a reference such as "this report". */
const report = /\ban? (?:[\w-]+,? ){0,3}(?:report|overview)\b/i;

/** The highest similarity, 0 to 1, between the request and the domain's phrases. */
export function meaningOf(intent: string, phrases: readonly string[], similarity: Similarity): number {
  return phrases.reduce((best, phrase) => Math.max(best, similarity(intent, phrase)), 0);
}

/** Computes a confidence from the files and the similarity. `null` means no offer. */
export function judgeDomain(
  domain: Domain,
  asked: { intent: string; attachments: readonly AttachmentFact[]; similarity: Similarity },
): Judgement | null {
  const fitting = domain.fits === null ? [] : asked.attachments.filter(domain.fits);
  if (domain.fits === null ? !domain.finds(asked.intent) : fitting.length === 0) return null;
  if (domain.fits !== null && domain.asks?.test(asked.intent) === false) return null;
  // A report's topic and audience lower its similarity to the domains that it needs, so treat report requests
  // specially.
  const isForReport = report.test(asked.intent) && domain.phrases.some((phrase) => report.test(phrase));
  const isEnough = domain.fits === null ? domain.findingIsEnough === true : isForReport;
  const meaning = meaningOf(asked.intent, domain.phrases, asked.similarity);
  if (meaning < meaningMin && !isEnough) return null;
  const share = Math.max(0, Math.min(1, (meaning - meaningMin) / (meaningFull - meaningMin)));
  const confidence = Math.round((0.4 + 0.55 * share) * 100) / 100;
  const reads = fitting.map((fact) => fact.name);
  return {
    confidence: isEnough ? Math.max(findingConfidence, confidence) : confidence,
    offer: reads.length === 0 ? domain.offer : `${domain.offer} (${reads.join(', ')})`,
    reads,
  };
}

/** Whether a file is a table, or is of a type that is not yet known. */
export function isTabular(fact: AttachmentFact): boolean {
  return ['table', undefined].includes(formIn(fact));
}

/** A file of prose, or one that may be. */
export function isProse(fact: AttachmentFact): boolean {
  return ['prose', undefined].includes(formIn(fact));
}

/** A file of source code, by its name. */
export function isCode(fact: AttachmentFact): boolean {
  return formIn(fact) === 'code';
}

function formIn(fact: AttachmentFact): FileForm | undefined {
  return fact.form ?? formByName(fact);
}

/** Describes an attachment whose content has been loaded. */
export function factOf(file: GivenFile): AttachmentFact {
  const form = file.reading === undefined ? formOf(file) : 'table';
  return { name: file.name, mediaType: file.mediaType, size: file.bytes.length, form };
}
