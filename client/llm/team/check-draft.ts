/** Compares a draft with its sources. It changes nothing, so the lead can also use it to ask for a repair. */
import { oneLine } from '../../../protocol/fence.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import {
  type CitationFault,
  checkCitations,
  countUncited,
  findFalseQuotations,
  labelOf,
  listCitations,
} from '../../documents/index.ts';
import { calculationAuthor } from '../research/calculate.ts';
import { readAttachments } from './attachments.ts';
import { generalWord, missingWord, readControlLines } from './control-lines.ts';
import { type Member, teamOf } from './member.ts';

export interface Material {
  /** In the order of the numbers that the text cites. */
  readonly sources: readonly Evidence[];
  /** Other texts that the LLM has read, such as the results of its own tools. */
  readonly background?: readonly string[];
  /** The LLM was told to cite its sources. */
  readonly needsCitations?: boolean;
}

/** Below this share of its words in the passages, an answer without citations does not come from them. */
const groundedShareMin = 0.5;
/** With this share in one source, it repeats that source. */
const repeatedShareMin = 0.8;
/** A shorter reply, such as a greeting, occurs in some source by chance. */
const repeatedWordsMin = 3;
/** These convert between units of time and to percentages, so no source states them. */
const commonFactors = '1; 2; 3; 4; 7; 12; 24; 52; 60; 100; 365; 1000';

export async function checkDraft(
  member: Member,
  draft: string,
  { sources, background = [], needsCitations = false }: Material,
) {
  const { goal, context } = member.job.space.view();
  const { conversation = [], plan, research } = teamOf(member);
  const lines = readControlLines(draft);
  const files = (await readAttachments(member)).filter((block) => typeof block !== 'string');
  const asked = [goal, ...conversation.filter(({ role }) => role === 'user').map(({ text }) => text)];
  const known = [
    ...asked,
    ...background,
    // A name such as legal-0 holds a number.
    ...(research?.owners ?? []),
    ...files.map(({ text }) => text),
    JSON.stringify(context.known ?? ''),
  ];
  const texts = sources.map(verifiedTextOf);
  const cited = listCitations(lines.text).filter((number) => number >= 1 && number <= sources.length);
  // With attachments or tools of its own, the LLM may compute and conclude things that no text states.
  const isFromDocuments =
    files.length === 0 &&
    (needsCitations
      ? cited.length > 0 || !lines.isGeneral
      : sources.some(({ place }) => place !== undefined)) &&
    (plan?.action === 'answer' || plan?.action === 'gather');
  const today = new Date().toLocaleDateString('sv');
  const hasTexts =
    (files.length > 0 || sources.some(({ place }) => place)) && !files.some(({ image }) => image);
  const faults: readonly CitationFault[] = isFromDocuments
    ? checkCitations(lines.text, { sources: texts, background: [...known, today], needsCitations })
    : (hasTexts && !lines.isGeneral
        ? findFalseQuotations(
            lines.text,
            [...texts, ...known, ...conversation.map(({ text }) => text)].map((text) => ({ text })),
          )
        : []
      ).map((quoted) => ({
        problem: `Not a quotation from the sources: “${oneLine(quoted, 200)}”`,
        claims: [quoted],
      }));
  const isUngrounded =
    isFromDocuments &&
    cited.length === 0 &&
    (needsCitations
      ? background.length === 0
      : shareIn(lines.text, goal, [...texts, ...background]) < groundedShareMin);
  const uncitedCount =
    isFromDocuments && needsCitations ? countUncited(lines.text, { sources: texts, background: asked }) : 0;
  const shares =
    isUngrounded && needsCitations
      ? texts.map((text) => shareIn(lines.text, goal, [text], repeatedWordsMin))
      : [];
  /** The position of the source that an answer without citations repeats, or -1. */
  const repeated = shares.findIndex((share) => share >= repeatedShareMin && share === Math.max(...shares));
  const unsourcedOperands = isFromDocuments
    ? cited.flatMap((number) => checkOperands(sources, number - 1, [...asked, today]))
    : [];
  return {
    ...lines,
    repeated,
    unsourcedOperands,
    faults,
    uncitedCount,
    cited,
    isFromDocuments,
    isUngrounded,
  };
}

/** A calculation would otherwise vouch for any number that the LLM put into it. It may use earlier sources. */
function checkOperands(
  sources: readonly Evidence[],
  at: number,
  given: readonly string[],
): readonly string[] {
  const { by, owner, text } = sources[at]!;
  if (by !== calculationAuthor || owner !== undefined) return [];
  const claims = checkCitations(text.slice(0, text.lastIndexOf('=')), {
    sources: sources.slice(0, at).map(verifiedTextOf),
    background: [...given, commonFactors],
    needsCitations: false,
  }).flatMap((fault) => fault.claims);
  return claims.length === 0 ? [] : [oneLine(claims.join('; '), 200)];
}

/** What the LLM should repair, or `undefined` if its draft passes. */
export async function findRepairs(
  member: Member,
  draft: string,
  material: Material,
): Promise<string | undefined> {
  const { faults, isUngrounded, missing } = await checkDraft(member, draft, material);
  const uncited = `The answer cites no source. Cite them like [1]. If they do not answer the request, look further or end with the ${missingWord} line. If it is not about the documents, end with ${generalWord}.`;
  const problems = [
    ...(isUngrounded && missing === undefined ? [uncited] : []),
    ...faults.map(({ problem }) => problem),
  ];
  if (problems.length === 0) return undefined;
  return [
    'Code checked your answer against its sources:',
    ...[...new Set(problems)].slice(0, 16).map((problem) => `- ${problem}`),
    'Correct these, or cite the right source. Use calculate for a number that you worked out. Then write the whole answer again.',
  ].join('\n');
}

/** A result that another LLM wrote supports only the facts that its own source states. */
function verifiedTextOf(source: Evidence): string {
  const { text, unverified = [] } = source;
  return `${labelOf(source)}\n${unverified.reduce((rest, claim) => rest.replaceAll(claim, ' '), text)}`;
}

/** The share of the answer's own letters, without the question's words, that are in words of the sources. */
function shareIn(answer: string, question: string, sources: readonly string[], wordsMin = 0): number {
  const wordsOf = (text: string) =>
    text
      .normalize('NFKC')
      .toLowerCase()
      .match(/\p{sc=Han}|[\p{L}\p{N}]+/gu) ?? [];
  const [asked, known] = [new Set(wordsOf(question)), new Set(sources.flatMap(wordsOf))];
  const own = wordsOf(answer).filter((word) => !asked.has(word));
  if (own.length < wordsMin) return 0;
  return own.length === 0 ? 1 : own.filter((word) => known.has(word)).join('').length / own.join('').length;
}
