/** Finds the arithmetic that leads to a number or date of an answer, such as the difference of two cited prices. */
import {
  isFactor,
  isMoney,
  isRelabelled,
  isRivalUnit,
  isSameUnit,
  isValueOf,
  listRatios,
} from './compare-facts.ts';
import type { Fact } from './facts.ts';
import {
  type Derivation,
  kindOf,
  listChains,
  listComplements,
  listSteps,
  listValues,
  nameOf,
  type Result,
  toFactor,
  type Value,
} from './list-steps.ts';

/** These bound the search, which tries all pairs, and all sums of a few numbers. */
const operandsMax = 32;
const summandsMax = 10;
/**
 * Among many results, one equals a wrong number by chance. This many may have its order of magnitude, by the number of
 * its significant digits.
 */
const rivalsMax = [0, 3, 10, 60, 400];
/** The same limit for a search of several steps: about 2 % of the numbers with that many digits. */
const strictRivalsMax = [0, 1, 3, 20, 200];
/** The weeks, months and quarters of a year. */
const periodCounts = [52, 12, 4];
const dayMs = 86_400_000;

/** With `isShown`, the answer itself names the operands, so that a chance result is unlikely and can be seen. */
export function deriveFact(fact: Fact, known: readonly Fact[], isShown: boolean): Derivation | undefined {
  const operands: Fact[] = [];
  for (const candidate of known) {
    const isRepeated = () => operands.some((other) => isSame(candidate, other));
    if (operands.length < operandsMax && candidate !== fact && (isShown || !isRepeated())) {
      operands.push(candidate);
    }
  }
  const numbers = operands.filter(({ kind }) => kind === 'number');
  const dates = operands.filter(({ kind }) => kind === 'date');
  if (fact.kind === 'date') return deriveDate(fact, dates, numbers);
  const digits = fact.readings[0]!.replace('.', '').replaceAll(/^0+|0+$/g, '').length;
  const isShare = fact.units?.some(({ kind }) => kind === '%') === true;
  let doubtful: Derivation | undefined;
  function pick(results: readonly Result[], limit: number): Derivation | undefined {
    const shareDigits = isShown || numbers.length === 2 ? 1 : 2;
    const matches = results.filter(({ value }) => isValueOf(fact, value, true, isShare ? shareDigits : 3));
    const found = matches.find((match) => !hasOtherUnit(fact, match)) ?? matches[0];
    if (found === undefined) return undefined;
    const near = results.filter(({ value }) => value > found.value / 3 && value < found.value * 3);
    const rivals = [...new Set(near.map(({ value }) => Number(value.toPrecision(12))))];
    // Only other round results compete with one that needs no rounding.
    const isExact = isValueOf(fact, found.value, false);
    const close = rivals.filter(
      (value) => !isExact || value === Number(value.toPrecision(Math.min(digits || 1, 12))),
    );
    if (rivals.length > limit && close.length > strictRivalsMax[Math.min(digits, 4)]!) return undefined;
    if (!hasOtherUnit(fact, found)) return found;
    if (rivals.length <= limit) doubtful ??= { ...found, hasOtherUnit: true };
    return undefined;
  }
  for (const list of [
    listRates,
    listSums,
    listProducts,
    listTotals,
    () => listSpans(fact, dates),
    ...(isShown && digits > 1 ? [listChains] : []),
    listComplements,
  ]) {
    const limit =
      isShown && list !== listChains ? Infinity : rivalsMax[Math.min(digits + Number(isShown), 4)]!;
    const found = pick(list(fact, numbers), limit);
    if (found !== undefined) return found;
  }
  for (const results of doubtful ? [] : listSteps(fact, numbers, digits)) {
    const found = pick(results, 0);
    if (found !== undefined) return found;
  }
  return doubtful;
}

/** The formula that the answer itself writes out, if the fact is its result. */
export function matchFormula(
  fact: Fact,
  values: readonly number[],
  operands: readonly Fact[],
): Derivation | undefined {
  const result = { operands, formula: '', isRaw: true };
  const isMatch = values.some((value) =>
    isValueOf(fact, kindOf(fact) === '%' ? 100 * value : value, true, 2),
  );
  return isMatch && !hasOtherUnit(fact, result) ? result : undefined;
}

function hasOtherUnit(fact: Fact, { operands, isRaw, formula }: Omit<Result, 'value'>): boolean {
  const units = operands.flatMap((operand) => [...(operand.units ?? []), ...(operand.per ?? [])]);
  const isConverted =
    /[×÷]/.test(formula) &&
    operands.some((operand) =>
      isMoney(fact) ? !operand.units && operand.readings[0]?.includes('.') : isFactor(operand),
    );
  const lacksConversion = () => isRaw === true && !isConverted && isRivalUnit(fact.units, units);
  return (operands.length > 1 && isRelabelled(fact, operands)) || lacksConversion();
}

const isSame = (a: Fact, b: Fact) => (a.phrase ?? a.text) === (b.phrase ?? b.text);
function combine(
  firsts: readonly Value[],
  seconds: readonly Value[],
  forms: Readonly<Record<string, (a: number, b: number) => number>>,
): Result[] {
  return firsts.flatMap((a) =>
    seconds
      .filter((b) => a.fact !== b.fact)
      .flatMap((b) =>
        Object.entries(forms).map(([form, compute]) => ({
          value: Math.abs(compute(a.value, b.value)),
          formula: form.replaceAll(/[ab]/g, (letter) => nameOf((letter === 'a' ? a : b).fact)),
          operands: [a.fact, b.fact],
        })),
      ),
  );
}

/** The numbers that have the fact's unit. Cells of a table often have none. */
function listAlike({ units }: Fact, numbers: readonly Fact[]): readonly Value[] {
  const alike =
    units === undefined
      ? numbers.filter((fact) => fact.units === undefined)
      : numbers.filter((fact) => fact.units !== undefined || fact.isInTable || fact.noun === undefined);
  return listValues(alike, units);
}

function listSums(fact: Fact, numbers: readonly Fact[]): readonly Result[] {
  const values = listAlike(fact, numbers);
  return combine(values, values, {
    'a − b': (a, b) => (a > b ? a - b : Number.NaN),
    'a + b': (a, b) => a + b,
  }).filter(({ operands: [a, b] }) => !a!.units || !b!.units || listRatios(a!.units, b!).length > 0);
}

/** Results whose units fit exactly: a rate times a quantity, an amount per quantity, and a rate for another period. */
function listRates(fact: Fact, numbers: readonly Fact[]): readonly Result[] {
  const amounts = listValues(
    numbers.filter(({ units }) => units),
    fact.units,
  );
  return amounts.flatMap((amount) => {
    const { per } = amount.fact;
    if (per === undefined) {
      return combine(
        [amount],
        listValues(
          numbers.filter(({ units }) => units && fact.per),
          fact.per,
        ),
        { 'a ÷ b': (a, b) => a / b },
      );
    }
    const periods = fact.per
      ? listRatios(per, { ...fact, units: fact.per }).filter((ratio) => ratio !== 1)
      : [];
    return [
      ...combine(
        [amount],
        listValues(
          numbers.filter(({ units }) => units && !fact.per),
          per,
        ),
        { 'a × b': (a, b) => a * b },
      ),
      ...periods.map((ratio) => ({
        value: amount.value * ratio,
        formula: nameOf(amount.fact),
        operands: [amount.fact],
      })),
    ];
  });
}

function listProducts(fact: Fact, numbers: readonly Fact[]): readonly Result[] {
  const shares = listValues(
    numbers.filter((fact) => kindOf(fact) === '%'),
    [{ kind: '%', factor: 1 }],
  );
  const plain = numbers.filter((fact) => kindOf(fact) !== '%');
  const plainValues = listValues(plain);
  const alike = listAlike(fact, plain);
  const areAlike = ({ operands: [a, b] }: Result) => !a!.units || !b!.units || isSameUnit(a!.units, b!.units);
  if (kindOf(fact) === '%') {
    return combine(plainValues, plainValues, {
      'a ÷ b': (a, b) => (100 * a) / b,
      '(a − b) ÷ b': (a, b) => (100 * (a - b)) / b,
      'a ÷ (a + b)': (a, b) => (100 * a) / (a + b),
    }).filter(({ operands: [a, b] }) => kindOf(a!) === kindOf(b!));
  }
  const others = plainValues.filter(
    (operand) => fact.units === undefined || kindOf(operand.fact) !== kindOf(fact),
  );
  const periods = listValues(periodCounts.map(toFactor));
  const rates = alike.filter(
    ({ fact: { per } }) =>
      per?.some(({ kind }) => kind === 'months' || kind === 'hours') &&
      !(fact.per && isSameUnit(per, fact.per)),
  );
  // Money divided by a price is a quantity.
  const quantities = combine(
    plainValues,
    plainValues.filter((operand) => operand.fact.per || !fact.units),
    { 'a ÷ b': (a, b) => a / b },
  ).filter(areAlike);
  return [
    ...combine(alike, others, { 'a × b': (a, b) => a * b, 'a ÷ b': (a, b) => a / b }),
    ...combine(alike, shares, {
      'b × a': (a, b) => (a * b) / 100,
      'a + b': (a, b) => a * (1 + b / 100),
      'a − b': (a, b) => a * (1 - b / 100),
      'a ÷ (1 + b)': (a, b) => a / (1 + b / 100),
    }),
    ...combine(
      fact.per?.some(({ kind }) => kind === 'months')
        ? [...rates, ...alike.filter((operand) => !operand.fact.per)]
        : rates,
      periods,
      { 'a × b': (a, b) => a * b, 'a ÷ b': (a, b) => a / b },
    ),
    ...quantities.map((quantity) => ({ ...quantity, isRaw: true })),
  ];
}

/** The sums and means of three or more numbers: of any choice among a few, and of any run among more. */
function listTotals(fact: Fact, numbers: readonly Fact[]): readonly Result[] {
  const hasUnits = numbers.some(({ units }) => units && fact.units && isSameUnit(units, fact.units));
  const alike = listAlike(fact, hasUnits ? numbers.filter(({ units }) => units) : numbers);
  // One text writes all of its numbers with the same decimal mark.
  return [alike, alike.toReversed()].flatMap((ordered) => {
    const values = ordered.filter(
      (operand, at) => at === ordered.findIndex(({ fact: other }) => other === operand.fact),
    );
    const choices =
      values.length <= summandsMax
        ? Array.from({ length: 2 ** values.length }, (_, bits) =>
            values.filter((_one, at) => bits & (1 << at)),
          )
        : values.flatMap((_, from) =>
            values.slice(from).map((_one, at) => values.slice(from, from + at + 1)),
          );
    return choices
      .filter(({ length }) => length > 1)
      .flatMap((chosen) => {
        const operands = chosen.map((operand) => operand.fact);
        const value = Math.abs(chosen.reduce((sum, operand) => sum + operand.value, 0));
        const formula = operands.map(nameOf).join(' + ');
        const mean = { value: value / chosen.length, formula: `(${formula}) ÷ ${chosen.length}`, operands };
        return [
          { value, formula, operands },
          ...(chosen.length === values.length && (chosen.length > 2 || /[1-9].*[1-9]/.test(fact.text))
            ? [mean]
            : []),
        ];
      });
  });
}

/** A date without a year lies in the year of another date, or else in a year without a leap day. */
function listDays({ readings }: Fact, dates: readonly Fact[], firstDay?: number): readonly number[] {
  const someYear = dates.map((date) => Number.parseInt(date.readings[0] ?? '', 10)).find(Boolean) ?? 2001;
  const days = readings
    .map((reading) => reading.split('-').map(Number))
    .map(([year, month, day]) => Date.UTC(year || someYear, month! - 1, day || (year && firstDay)));
  return days.filter((ms) => !Number.isNaN(ms));
}

/** The time between two dates, in the fact's unit. A period may include its last day. */
function listSpans({ units }: Fact, dates: readonly Fact[]): readonly Result[] {
  const values = dates.flatMap((fact) =>
    listDays(fact, dates, units?.[0]?.kind === 'months' ? 1 : undefined).map((ms) => ({
      fact,
      value: ms / dayMs,
    })),
  );
  return (units ?? []).flatMap(({ kind, factor }) =>
    kind === 'hours'
      ? combine(values, values, {
          'a − b': (a, b) => (a > b ? ((a - b) * 24) / factor : Number.NaN),
          'a − b + 1': (a, b) => (a > b ? ((a - b + 1) * 24) / factor : Number.NaN),
        })
      : combine(kind === 'months' ? values : [], values, {
          'a − b': (a, b) => Math.round((a - b) / 30.4375) / factor,
        }),
  );
}

/** A date plus or minus a duration. A term may end on the day before. */
function deriveDate(fact: Fact, dates: readonly Fact[], numbers: readonly Fact[]): Derivation | undefined {
  const isMonth = fact.readings.every((reading) => /^\d.*\*$/.test(reading));
  const isWanted = (ms: number) => {
    const day = new Date(ms);
    const parts = [day.getUTCFullYear(), day.getUTCMonth() + 1, day.getUTCDate()];
    return fact.readings.some(
      (reading) =>
        (isMonth || !reading.endsWith('*')) &&
        reading.split('-').every((part, at) => part === '*' || Number(part) === parts[at]),
    );
  };
  for (const date of dates) {
    for (const duration of numbers) {
      for (const { kind, factor } of duration.units ?? []) {
        for (const sign of kind === 'hours' || kind === 'months' ? [1, -1] : []) {
          const amount = sign * Number(duration.readings[0]) * factor;
          const startDays = listDays(date, dates, isMonth ? 1 : undefined);
          const ends = startDays.map((ms) =>
            kind === 'hours' ? ms + (amount * dayMs) / 24 : addMonths(ms, amount),
          );
          const mayEndDayBefore = kind === 'months' && !date.readings[0]?.endsWith('*');
          if (ends.some((ms) => isWanted(ms) || (mayEndDayBefore && isWanted(ms - sign * dayMs)))) {
            return {
              formula: `${date.text} ${sign > 0 ? '+' : '−'} ${nameOf(duration)}`,
              operands: [date, duration],
            };
          }
        }
      }
    }
  }
  return undefined;
}

/** A day that the target month lacks becomes that month's last day. */
export function addMonths(ms: number, count: number): number {
  const day = new Date(ms);
  const year = day.getUTCFullYear();
  const month = day.getUTCMonth() + count;
  return Math.min(Date.UTC(year, month, day.getUTCDate()), Date.UTC(year, month + 1, 0));
}
