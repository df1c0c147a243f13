/** Lists what a few steps of arithmetic can make of some numbers. */
import { isMoney, isSameUnit, listRatios } from './compare-facts.ts';
import type { Fact } from './facts.ts';

export interface Derivation {
  /** For the reader, as in "145 − 110". */
  readonly formula: string;
  readonly operands: readonly Fact[];
  /** The digits fit, but the operands have another unit. */
  readonly hasOtherUnit?: boolean;
}

export interface Result extends Derivation {
  readonly value: number;
  /** The operands were not converted to the unit of the result. */
  readonly isRaw?: boolean;
}

/** A search that ignores units takes this many numbers. */
const chainedMax = 5;
/** A search of several steps ends before a step that would join more pairs. */
const pairsMax = 1_200;

export const toFactor = (value: number): Fact => ({
  text: String(value),
  kind: 'number',
  readings: [String(value)],
});
export const nameOf = ({ phrase, text }: Fact) => phrase ?? text;
export const kindOf = ({ units }: Fact) => units?.[0]?.kind;

/** Each reading of each number, converted to `units` where that is possible. */
export function listValues(numbers: readonly Fact[], units?: Fact['units']) {
  return numbers.flatMap((fact) =>
    (units && fact.units ? listRatios(units, fact) : [1]).flatMap((ratio) =>
      fact.readings.flatMap((reading) =>
        (fact.scales ?? [1]).map((scale) => ({
          fact,
          value:
            Number(reading) *
            scale *
            ratio *
            (fact.sign === '-' || (fact.sign === '(' && fact.isInTable) ? -1 : 1),
        })),
      ),
    ),
  );
}

export type Value = ReturnType<typeof listValues>[number];

/** The rest of a percentage, and its factors: 4 % gives 96 %, 1.04 and 0.96. */
export function listComplements(fact: Fact, numbers: readonly Fact[]): readonly Result[] {
  const terms = listTerms(numbers).filter(({ isMultiplier }) => isMultiplier);
  if (kindOf(fact) === '%') return terms.map((term) => ({ ...term, value: 100 * term.value }));
  return fact.units ? [] : terms;
}

interface Term extends Result {
  /** 1 for an amount of money, and 0 for any other number. */
  readonly power: number;
  readonly isMultiplier?: boolean;
}

const toTerm = ({ fact, value }: Value): Term => ({
  value,
  formula: nameOf(fact),
  operands: [fact],
  power: Number(isMoney(fact)),
});

function listTerms(numbers: readonly Fact[]): readonly Term[] {
  return listValues(numbers).flatMap((number) => {
    const term = toTerm(number);
    if (kindOf(number.fact) !== '%') return term;
    const share = (number.value * number.fact.units![0]!.factor) / 100;
    const name = term.formula;
    return Object.entries({
      [name]: share,
      [`(100% + ${name})`]: 1 + share,
      [`(100% − ${name})`]: 1 - share,
    }).map(([formula, value]) => ({ ...term, formula, value, isMultiplier: true }));
  });
}

/** Two terms can be added if they have a unit in common, or have none. */
function isAddable(a: Term, b: Term): boolean {
  const hasUnit = ({ operands }: Term) => operands.some(({ units }) => units);
  return (
    (!hasUnit(a) && !hasUnit(b)) ||
    a.operands.some((operand) =>
      b.operands.some((other) => operand.units && other.units && isSameUnit(operand.units, other.units)),
    )
  );
}

/** One more step. With `isStrict`, only like amounts are added, money is never squared, and a percentage is only a factor. */
function join(firsts: readonly Term[], seconds: readonly Term[], isStrict = true): Term[] {
  const terms: Term[] = [];
  for (const a of firsts) {
    for (const b of seconds) {
      if (a.operands.some((operand) => b.operands.includes(operand))) continue;
      const operands = [...a.operands, ...b.operands];
      const add = (value: number, formula: string, power: number) => {
        if (!isStrict || power === 0 || power === 1) {
          terms.push({ value: Math.abs(value), formula, operands, power, isRaw: true });
        }
      };
      const high = a.value > b.value ? a : b;
      const low = a.value > b.value ? b : a;
      const sumPower =
        a.power === b.power && isAddable(a, b) && !a.isMultiplier && !b.isMultiplier ? a.power : Number.NaN;
      add(a.value * b.value, `${a.formula} × ${b.formula}`, a.power + b.power);
      add(a.value + b.value, `(${a.formula} + ${b.formula})`, sumPower);
      add(a.value - b.value, `(${high.formula} − ${low.formula})`, sumPower);
      add(
        a.value / b.value,
        `${a.formula} ÷ ${/[×÷]/.test(b.formula) ? `(${b.formula})` : b.formula}`,
        a.power - b.power,
      );
    }
  }
  return terms;
}

/** Two steps over numbers that the answer shows, whatever their units, as in "6 × 8 hours × £4.25". */
export function listChains(_fact: Fact, numbers: readonly Fact[]): readonly Result[] {
  const terms = listValues(numbers.slice(0, chainedMax)).map(toTerm);
  const pairs = join(terms, terms, false);
  return [...pairs, ...join(pairs, terms, false)];
}

/** The results of one, two and three steps. Each further step needs one more digit to tell it from chance. */
export function* listSteps(
  fact: Fact,
  numbers: readonly Fact[],
  digits: number,
): Generator<readonly Result[]> {
  const isMonthly = ({ period }: Fact) =>
    period?.[0]?.kind === 'months' && !isSameUnit(period, fact.period ?? []);
  const terms = [
    ...listTerms(numbers),
    ...listTerms(numbers.some(isMonthly) ? [toFactor(12)] : []).map((term) => ({
      ...term,
      isMultiplier: true,
    })),
  ];
  const power = Number(isMoney(fact) && numbers.some(isMoney));
  let last = terms;
  let pairs: readonly Term[] = [];
  for (let step = 1; step <= Math.min(3, digits) && last.length * terms.length <= pairsMax; step += 1) {
    const all: Term[] = [...join(last, terms), ...join(step === 2 ? terms : pairs, pairs)];
    const keyOf = ({ value, operands }: Term) =>
      `${value} ${operands.map((operand) => numbers.indexOf(operand)).sort()}`;
    last = step === 3 ? all : [...new Map(all.map((term) => [keyOf(term), term])).values()];
    if (step === 1) pairs = last;
    yield last
      .filter((term) => term.power === power && (power === 1 || fitsUnit(fact, term)))
      .flatMap((term) => {
        const value = kindOf(fact) === '%' ? 100 * term.value : term.value;
        if (step > 1) return { ...term, value };
        const mayRound =
          (digits > 1 || kindOf(fact) === '%') && !/[.,]\d?0$/.test(fact.text) && term.formula.includes('÷');
        // Boxes and days come whole.
        const whole = isMoney(fact) || kindOf(fact) === '%' ? [] : [Math.ceil(value), Math.floor(value)];
        const roundedDigits = Math.min(12, Math.max(digits, value < 10 ? 1 : 2));
        const rounded = mayRound ? [Number(value.toPrecision(roundedDigits)), ...whole] : [];
        return [
          { ...term, value },
          ...rounded.map((near) => ({ ...term, value: near, formula: `${term.formula}, rounded` })),
        ];
      });
  }
}

/** A percentage is a quotient. Any other unit must come from an operand, unless they have none. */
function fitsUnit({ units }: Fact, { operands, formula }: Term): boolean {
  if (units?.[0]?.kind === '%') return formula.includes('÷');
  const theirs = operands.flatMap((operand) => [...(operand.units ?? []), ...(operand.per ?? [])]);
  if (units === undefined || theirs.length === 0 || isSameUnit(units, theirs)) return true;
  // An amount of energy may follow from a power, as kWh from kW.
  return (
    units[0]?.kind === 'energy' && isSameUnit(theirs, [{ kind: 'power', factor: 1e3 * units[0].factor }])
  );
}
