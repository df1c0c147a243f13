/** Decides which numbers and dates of an answer are calculated, and what remains unsure about them. */
import { oneLine } from '../../../../protocol/models/fence.ts';
import { applyHeader, findNamesakes, isFactor, isStated, isValueOf } from './compare-facts.ts';
import { deriveFact, matchFormula } from './derive-fact.ts';
import type { Fact } from './facts.ts';
import type { Derivation } from './list-steps.ts';
import { listWrittenFormulas, type WrittenFormula } from './written-formulas.ts';

interface Sentence {
  readonly claim: string;
  readonly claimed: readonly Fact[];
  /** The facts of its sources. */
  readonly stated: readonly Fact[];
  readonly unstated: readonly Fact[];
  readonly hasOwnWords: boolean;
}

/** A longer answer is searched for operands only in the sentences around a number. */
const nearSentences = 12;
/** An answer with more unstated numbers needs a repair in any case. */
const derivedMax = 40;

/** The unstated facts that follow by arithmetic from stated ones, and from the numbers of the question. */
export function findDerived(
  sentences: readonly Sentence[],
  asked: readonly Fact[],
  onRemark?: (remark: string) => void,
): { derived: ReadonlySet<Fact>; doubts: ReadonlyMap<Fact, string> } {
  const open = new Set(sentences.flatMap(({ unstated }) => unstated));
  const derived = new Set<Fact>();
  const doubts = new Map<Fact, string>();
  const operandsOf = new Map<Fact, readonly Fact[]>();
  // An answer may give its result before the steps, so each round uses the results of the earlier ones.
  for (const isLateRound of open.size > derivedMax ? [] : [false, true, false]) {
    for (const [at, { claim, claimed, stated, unstated, hasOwnWords }] of sentences.entries()) {
      for (const fact of unstated.filter((fact) => !derived.has(fact))) {
        if (
          isStated(
            { ...fact, form: undefined },
            [...derived].filter((candidate) => candidate.units && fact.units),
          )
        ) {
          derived.add(fact);
        }
        // A number that follows the same words as in the source is a wrong copy, and not a calculated result.
        const isCopy = stated.some(
          (candidate) =>
            candidate.before?.length === 2 &&
            candidate.before.join() === fact.before?.join() &&
            candidate.units?.[0]?.kind === fact.units?.[0]?.kind,
        );
        const isPrecise =
          fact.kind === 'date' ? /\d{4}/.test(fact.text) : /[1-9]\D*\d.*[1-9]/.test(fact.text);
        if (isCopy && !hasOwnWords && !isPrecise) continue;
        const near = sentences
          .slice(Math.max(0, at - nearSentences), at + nearSentences)
          .flatMap((sentence) => sentence.claimed);
        const shown = [
          ...near.filter((fact) => {
            const isClaimedFactor = () => claimed.includes(fact) && isFactor(fact);
            return !open.has(fact) || derived.has(fact) || isClaimedFactor();
          }),
          ...asked,
        ];
        const amounts = stated.filter(({ kind, text, form, units, noun, isInTable }) => {
          const isAmount =
            form !== 'day' && form !== 'group' && (units || noun || isInTable || text.length > 1);
          return kind === 'date' || isAmount;
        });
        const hasProse = () => /\p{L}{4}.* \p{L}{4}/u.test(claim);
        const looksCalculated = () =>
          amounts.length === 2 || hasOwnWords || claimed.length > 1 || !hasProse();
        const isLateWithoutNamesake = isLateRound && findNamesakes(fact, stated).length === 0;
        const mayHide = isLateWithoutNamesake && (isPrecise || (!isCopy && looksCalculated()));
        // The operands may be copied from a table in thousands, without its scale.
        const scales = [...new Set(stated.flatMap((fact) => (fact.scales?.includes(1) ? fact.scales : [])))];
        const scaled = {
          ...fact,
          scales: (fact.scales ?? [1]).flatMap((own) =>
            [...new Set([1, ...scales])].filter((scale) => scale <= own).map((scale) => own / scale),
          ),
        };
        const operands = shown.filter((candidate) => candidate !== fact);
        const formulas = listWrittenFormulas(claim, claimed).filter((writtenFormula) =>
          writtenFormula.operands.every((part) => operands.includes(part)),
        );
        const derivation =
          deriveFact(scaled, operands, true) ??
          formulas
            .map((writtenFormula) => matchFormula(fact, writtenFormula.values, writtenFormula.operands))
            .find(Boolean);
        const result = derivation ?? (mayHide ? deriveHidden(fact, shown, amounts) : undefined);
        if (result === undefined) continue;
        const name = fact.phrase ?? fact.text;
        const formula = oneLine(result.formula, 200);
        const wrong = formulas.find((writtenFormula) => isContradicted(scaled, result, writtenFormula, near));
        // A miscopied operand also follows backwards from the result that the source's own number gave.
        const origins = result.operands.flatMap((operand) => operandsOf.get(operand) ?? []);
        const miscopied = findNamesakes(fact, origins).find((namesake) => !open.has(namesake));
        operandsOf.set(fact, result.operands);
        if (miscopied) {
          doubts.set(fact, `${name} may be wrong. The source has ${miscopied.phrase ?? miscopied.text}.`);
        } else if (wrong) {
          doubts.set(fact, `The formula beside ${name} gives ${Number(wrong.values[0]!.toPrecision(10))}.`);
        } else if (result.hasOtherUnit || ignoresHeader(fact, result, stated)) {
          doubts.set(fact, `The unit or scale of ${name} may be wrong. Its digits equal ${formula}.`);
        } else if (!derivation) {
          onRemark?.(
            `No source states ${name}. It equals ${formula}.${hasDirection(result) ? ' Its direction was not checked.' : ''}`,
          );
        } else if (hasDirection(result)) {
          onRemark?.(`The direction of ${name} was not checked. It equals ${formula}.`);
        }
        for (const usedFact of [fact, ...result.operands]) derived.add(usedFact);
      }
    }
  }
  return { derived, doubts };
}

/** Searches the numbers of the sources too, first as their headers describe them. */
function deriveHidden(fact: Fact, shown: readonly Fact[], amounts: readonly Fact[]): Derivation | undefined {
  const headed = amounts.map((amount) => applyHeader(amount, fact));
  const found = deriveFact(fact, [...shown, ...headed], false);
  if (found || headed.every((fact, at) => fact === amounts[at])) return found;
  return deriveFact(fact, [...shown, ...amounts], false);
}

/** Whether a sum of cells fits only without the unit or scale of their header. */
function ignoresHeader(fact: Fact, { formula, operands }: Derivation, stated: readonly Fact[]): boolean {
  const cells = operands.flatMap((operand) =>
    operand.units ? [] : (findNamesakes(operand, stated).find(({ header }) => header) ?? []),
  );
  if (cells.length !== operands.length || !/^[^×÷]+$/.test(formula)) return false;
  const found = deriveFact(
    fact,
    cells.map((cell) => ({ ...applyHeader(cell, fact) })),
    true,
  );
  return found === undefined || found.hasOtherUnit === true;
}

/** Only words tell whether a difference is a gain or a loss. A discount or a time between dates has one direction. */
function hasDirection({ formula, operands }: Derivation): boolean {
  const shares = operands.filter(({ units }) => units?.[0]?.kind === '%');
  const isDifference = operands.length === 2 && shares.length !== 1 && formula.includes(' − ');
  return (
    operands.every(({ kind }) => kind === 'number') &&
    (isDifference || operands.some(({ sign }) => sign === '-'))
  );
}

/** Whether a fact comes from the numbers of a written formula whose own result is nowhere `near`. */
function isContradicted(
  fact: Fact,
  found: Derivation,
  { values, operands }: WrittenFormula,
  near: readonly Fact[],
): boolean {
  const unit = fact.units?.[0];
  return (
    // With percentages or mixed units, a formula implies a conversion.
    unit?.kind !== '%' &&
    operands.every(({ units }) => !units || units[0] === unit) &&
    found.operands.every((operand) => operands.includes(operand)) &&
    ![fact, ...near].some((fact) => values.some((value) => isValueOf(fact, value, true, 1)))
  );
}
