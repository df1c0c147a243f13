/** Compares a draft with its sources. It changes nothing, so the lead can also use it to ask for a repair. */

import type { Evidence } from '../../../../protocol/job/messages.ts';
import { readFirstSearch } from '../../../../protocol/job/notes.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import {
  addCitations,
  type CitationFault,
  checkCitations,
  commonFactors,
  countUncited,
  findFalseQuotations,
  labelOf,
  listCitations,
  listOwnWords,
  measureShare,
  replaceCitations,
} from '../../../documents/client/index.ts';
import { calculationAuthor } from '../research/calculate.ts';
import type { Notebook } from '../research/notebook.ts';
import { describeResearch, isSmallLlm, listAttachedTables } from '../research/research.ts';
import { readAttachments } from './attachments.ts';
import { generalWord, missingWord, readControlLines, researchRules } from './control-lines.ts';
import { type Member, teamOf } from './member.ts';

export interface Material {
  /** In the order of the numbers that the text cites. */
  readonly sources: readonly Evidence[];
  /** Other texts that the LLM has read, such as the results of its own tools. */
  readonly background?: readonly string[];
  /** The LLM was told to cite its sources. */
  readonly needsCitations?: boolean;
  /** The output of the research tools, apart from sources. */
  readonly toolUse?: Pick<Notebook, 'notes' | 'quotable' | 'matches' | 'failedTools'>;
}

/** Below this share of its words in the passages, an answer without citations does not come from them. */
const groundedShareMin = 0.5;
/** A text with this many words of our rules, which also make up this share of it, repeats them. */
const echo = { wordsMin: 4, shareMin: 0.3 };

const repairRequest = {
  opening: 'Code checked your answer against its sources:',
  uncited: `The answer cites no source. Cite them like [1]. If they do not answer the request, look further or end with the ${missingWord} line. If it is not about the documents, end with ${generalWord}.`,
  closing:
    'Correct these, or cite the right source. Use calculate for a number that you worked out. Then write the whole answer again.',
};

/** The returned `text` has no control lines, and has the citations that the LLM left out. */
export async function checkDraft(member: Member, draft: string, material: Material) {
  const { sources, background = [], needsCitations = false, toolUse } = material;
  const { goal, context } = member.job.space.view();
  const { conversation = [], plan, research, passages = [], calls = [] } = teamOf(member);
  const { isUnmatched } = readFirstSearch(teamOf(member));
  const lines = readControlLines(draft);
  const files = (await readAttachments(member)).filter((block) => typeof block !== 'string');
  const asked = [goal, ...conversation.filter(({ role }) => role === 'user').map(({ text }) => text)];
  const known = [
    ...asked,
    ...background,
    ...(toolUse?.notes ?? []),
    // An answer may report why a skill has failed.
    ...calls.flatMap(({ error }) => error ?? []),
    // A name such as legal-0 holds a number.
    ...(research?.owners ?? []),
    ...files.map(({ text }) => text),
    JSON.stringify(context.known ?? ''),
  ];
  const texts = sources.map(verifiedTextOf);
  // With attachments or a split plan, the LLM may compute and conclude things that no text states.
  const isDirect = plan?.action === 'answer' || plan?.action === 'gather';
  const isChecked = files.length === 0 && isDirect;
  // With tables, the LLM computes by tools, so its numbers are checked. The LLM need not cite a file that it has read
  // whole.
  const isFromTables =
    isDirect &&
    needsCitations &&
    !lines.isGeneral &&
    files.length > 0 &&
    files.length === listAttachedTables(member).length;
  const isRefusal = lines.missing !== undefined && listCitations(lines.text).length === 0;
  const mayCite = isChecked && needsCitations && !lines.isGeneral && !isRefusal;
  const text = mayCite ? addCitations(lines.text, { sources: texts, background: asked }) : lines.text;
  const cited = listCitations(text).filter((number) => number >= 1 && number <= sources.length);
  const isEcho =
    isChecked &&
    needsCitations &&
    lines.missing === undefined &&
    (await repeatsRules(member, text, [...texts, ...known]));
  const hasNoMatch =
    passages.length + (toolUse?.matches.length ?? 0) + background.length === 0 &&
    sources.every(({ place }) => place !== undefined);
  // Without tools, an agent's instructions or own tools may be where its answer comes from.
  const { instructions = '', tools = [] } = member.init;
  const hasNoMaterial = sources.length + instructions.length + tools.length === 0;
  const isOwnKnowledge = needsCitations
    ? mayCite && listCitations(text).length === 0 && (research !== undefined || isUnmatched)
    : isChecked && isUnmatched && hasNoMaterial;
  const isGeneral = !isEcho && (lines.isGeneral || (hasNoMatch && isOwnKnowledge));
  const isFromDocuments =
    isChecked &&
    (needsCitations ? cited.length > 0 || !isGeneral : sources.some(({ place }) => place !== undefined));
  const today = new Date().toLocaleDateString('sv');
  const hasTexts =
    (files.length > 0 || sources.some(({ place }) => place)) && !files.some(({ image }) => image);
  // The result of a query, a calculation or a listing may be quoted beside any citation.
  const quotable = [
    ...(toolUse?.quotable ?? []),
    ...texts.filter((_, at) => sources[at]!.context === undefined && sources[at]!.place !== undefined),
  ];
  const checked =
    isFromDocuments || isFromTables
      ? checkOnce(member, text, { sources: texts, background: [...known, today], needsCitations, quotable })
      : undefined;
  const faults: readonly CitationFault[] = checked
    ? checked.faults
    : (hasTexts && !isGeneral
        ? findFalseQuotations(
            text,
            [...texts, ...known, ...quotable, ...conversation.map((turn) => turn.text)].map((quotedText) => ({
              text: quotedText,
            })),
          )
        : []
      ).map((quoted) => ({
        problem: `Not a quotation from the sources: “${oneLine(quoted, 200)}”`,
        claims: [quoted],
      }));
  const isSmall = isFromDocuments && (await isSmallLlm(member));
  const used = needsCitations ? cited.map((number) => texts[number - 1]!) : texts;
  const isRephrased =
    !hasNewNumber(text, goal, faults) &&
    measureShare(text, goal, [...used, ...background]) < groundedShareMin;
  const isUncitedGuess = needsCitations ? background.length === 0 : isRephrased;
  // The calls show whether a step has run, and a result such as a booking's id has few words.
  // A small LLM puts citations under any text.
  const isGuess = cited.length > 0 ? isSmall && isRephrased : isUncitedGuess;
  const isUngrounded = isFromDocuments && plan?.steps === undefined && (isEcho || isGuess);
  const uncitedCount =
    isFromDocuments && needsCitations ? countUncited(text, { sources: texts, background: asked }) : 0;
  const unsourcedOperands =
    isFromDocuments || isFromTables
      ? cited.flatMap((number) =>
          checkOperands(sources, number - 1, [...asked, ...files.map((file) => file.text), today]),
        )
      : [];
  return {
    ...lines,
    text,
    isGeneral,
    unsourcedOperands,
    faults,
    remarks: checked?.remarks ?? [],
    uncitedCount,
    cited,
    isFromDocuments,
    isUngrounded,
  };
}

const lastChecks = new WeakMap<
  Member,
  { key: string; faults: readonly CitationFault[]; remarks: readonly string[] }
>();

/** A draft is checked for a repair, and again as the answer. */
function checkOnce(member: Member, ...[text, init]: Parameters<typeof checkCitations>) {
  const key = JSON.stringify([text, init]);
  if (lastChecks.get(member)?.key !== key) {
    const remarks: string[] = [];
    const faults = checkCitations(text, { ...init, onRemark: (remark) => remarks.push(remark) });
    lastChecks.set(member, { key, faults, remarks });
  }
  return lastChecks.get(member)!;
}

/** Whether a fault concerns a number, a date or the number of a source. */
export const isWrongFigure = ({ claims, isFigure }: CitationFault) =>
  isFigure === true || /\d/.test(claims.join());

const withoutCitations = (text: string) => replaceCitations(text, () => undefined);

/** A number that has passed the check ties an answer to its sources, whatever its words. */
function hasNewNumber(text: string, question: string, faults: readonly CitationFault[]): boolean {
  const numbers: readonly string[] =
    withoutCitations(text)
      .replaceAll(/^\W*\d+[.)] /gm, '')
      .match(/\d{2,}|\d(?= \p{L})/gu) ?? [];
  return (
    faults.every(({ claims }) => claims.length === 0) && numbers.some((number) => !question.includes(number))
  );
}

/** Whether a text is about our rules instead of the request: it has their words, and no number or name of a source. */
async function repeatsRules(member: Member, text: string, known: readonly string[]): Promise<boolean> {
  // Finds capitalized words inside a sentence, such as `Paris` in `lives in Paris`.
  const names = text.match(/(?<=\p{Ll},? \**)\p{Lu}\p{Ll}+/gu) ?? [];
  if (
    /\d/.test(withoutCitations(text)) ||
    names.some((name) => known.some((knownText) => knownText.includes(name)))
  ) {
    return false;
  }
  const rules = [await describeResearch(member), researchRules, ...Object.values(repairRequest)];
  const all = listOwnWords(text, []).length;
  const own = listOwnWords(text, known).length;
  const unknown = listOwnWords(text, [...known, ...rules]).length;
  const ofRules = own - unknown;
  const ofSources = all - own;
  return ofRules >= Math.max(echo.wordsMin, echo.shareMin * all, 2 * ofSources);
}

/** Whether a repaired text is a reply to the request for the repair, rather than a new answer. */
export function isBesideThePoint(repaired: string, first: string, { sources }: Material): boolean {
  const { text, missing } = readControlLines(repaired);
  const cited = listCitations(text).flatMap((number) => sources[number - 1]?.text ?? []);
  const words = withoutCitations(text);
  return (
    missing === undefined &&
    !/\d/.test(words) &&
    listOwnWords(words, [first, ...cited]).length > Math.max(3, 0.7 * listOwnWords(words, []).length)
  );
}

/**
 * Checks the operands of a calculation, which would otherwise vouch for any number that the LLM put into it. An
 * operand may come from earlier sources.
 */
function checkOperands(
  sources: readonly Evidence[],
  at: number,
  given: readonly string[],
): readonly string[] {
  const { by, owner, text } = sources[at]!;
  if (by !== calculationAuthor || owner !== undefined) return [];
  const claims = checkCitations(
    // Separates the operands of the calculation. The hyphens of a date such as `2024-01-31` stay.
    text.slice(0, text.lastIndexOf('=')).replaceAll(/(?<!\d{4}|\d{4}-\d\d)-|[+()]/g, ' ; '),
    {
      sources: sources.slice(0, at).map(verifiedTextOf),
      background: [...given, commonFactors.join('; ')],
      needsCitations: false,
    },
  ).flatMap((fault) => fault.claims);
  return claims.length === 0 ? [] : [oneLine(claims.join('; '), 200)];
}

/** What the LLM should repair, or `undefined` if its draft passes. */
export async function findRepairs(
  member: Member,
  draft: string,
  material: Material,
): Promise<string | undefined> {
  const { faults, isUngrounded, missing } = await checkDraft(member, draft, material);
  const problems = [
    ...(isUngrounded && missing === undefined ? [repairRequest.uncited] : []),
    ...faults.map(({ problem }) => problem),
  ];
  if (problems.length === 0) return undefined;
  return [
    repairRequest.opening,
    ...[...new Set(problems)].slice(0, 16).map((problem) => `- ${problem}`),
    repairRequest.closing,
  ].join('\n');
}

/** A result that another LLM wrote supports only the facts that its own source states. */
function verifiedTextOf(source: Evidence): string {
  const { text, opening = '', unverified = [] } = source;
  return [
    labelOf(source),
    unverified.reduce((rest, claim) => rest.replaceAll(claim, ' '), text),
    opening,
    // An answer may name the period of its query, but no other value that the LLM has written there.
    ...(source.sourceQuery?.match(/\d{4}-\d\d-\d\d(?:[T ][\d:]{5,8})?/g) ?? []),
  ].join('\n');
}
