/**
 * How an example agent judges whether it can help: by the meaning of the intent against what it can do, and by
 * the plain facts of what is attached. Below its own threshold it stays silent; nobody asks it why.
 */
import { type FileForm, formByName, formOf } from './file-form.ts';
import type { AttachmentFact, GivenFile, Judgement, Similarity } from './work.ts';

interface DomainWords {
  /** What the agent does, and sentences of people who would need it. */
  readonly phrases: readonly string[];
  readonly offer: string;
}

/** Works on files. */
interface FileDomain extends DomainWords {
  readonly fits: (fact: AttachmentFact) => boolean;
  /** Words without which this trade is not meant, whatever file is there. */
  readonly asks?: RegExp;
}

/** Works from the words of the ask alone. They must hold what it works on: closeness in meaning is too weak a sign. */
interface WordDomain extends DomainWords {
  readonly fits: null;
  readonly finds: (intent: string) => boolean;
  /** What it finds (a cron line, "5 miles to km") says that this trade is meant, whatever the words around it. */
  readonly findingIsEnough?: boolean;
}

export type Domain = FileDomain | WordDomain;

/** Cosine below which an intent is taken to be about something else (judgement, held by a test). */
export const meaningMin = 0.22;
/** Cosine from which more closeness no longer raises the confidence (judgement). */
const meaningFull = 0.7;
/** Confidence of an agent that recognises its input and not the words around it (judgement). */
const findingConfidence = 0.5;

/** One that is to be made, not "this report". */
const report = /\ban? (?:[\w-]+,? ){0,3}(?:report|overview)\b/i;

/** Meaning alone, 0–1: the best of the trade's phrases. */
export function meaningOf(intent: string, phrases: readonly string[], similarity: Similarity): number {
  return phrases.reduce((best, phrase) => Math.max(best, similarity(intent, phrase)), 0);
}

/** Facts and meaning to a confidence, or `null` for silence. */
export function judgeDomain(
  domain: Domain,
  asked: { intent: string; attachments: readonly AttachmentFact[]; similarity: Similarity },
): Judgement | null {
  const fitting = domain.fits === null ? [] : asked.attachments.filter(domain.fits);
  if (domain.fits === null ? !domain.finds(asked.intent) : fitting.length === 0) return null;
  if (domain.fits !== null && domain.asks?.test(asked.intent) === false) return null;
  // The topic of a report and whom it is for take a request far from the words of each trade that it needs.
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

/** A file that holds rows and columns, or may: its name does not tell and nobody has looked. */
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

/** The facts of a file whose bytes are there. */
export function factOf(file: GivenFile): AttachmentFact {
  const form = file.reading === undefined ? formOf(file) : 'table';
  return { name: file.name, mediaType: file.mediaType, size: file.bytes.length, form };
}
