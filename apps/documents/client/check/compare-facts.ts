/** Decides whether a source states a fact: the same date, or the same amount with the same scale, unit and sign. */
import { type Fact, findFacts } from './facts.ts';
import { dimensionOf, isCurrencyCode, type Unit } from './vocabulary.ts';

/** `hasOwnWords`: the fact's sentence has words that its source lacks. One of them may stand for a minus, as "loss" does. */
export function isStated(fact: Fact, known: readonly Fact[], hasOwnWords = true): boolean {
  if (fact.kind === 'date') return isDateStated(fact, known);
  const numbers = known.filter(({ kind }) => kind === 'number');
  const equal = numbers.filter((stated) => isSameAmount(fact, stated));
  // Beside "45 days", the 45 of "line 45" does not support "45 months".
  const isContradicted = fact.units !== undefined && findNamesakes(fact, numbers).some(({ units }) => units);
  const supports = (stated: Fact) => {
    if (!hasSameSign(fact, stated, hasOwnWords)) return false;
    const hasSamePer = fact.per === undefined || stated.per === undefined || isSameUnit(fact.per, stated.per);
    const hasUnitContext = stated.units !== undefined || stated.isInTable === true;
    return hasSamePer && (hasUnitContext || !isContradicted);
  };
  if (equal.some(supports)) return true;
  if (fact.form !== 'word' || equal.length > 0) return false;
  // An answer also counts things in words ("two sources"), and a source may write "a month".
  const isMeasure = (fact.units !== undefined && fact.readings[0] !== '1') || !fact.scales?.includes(1);
  const isRival = ({ noun, units }: Fact) =>
    (noun !== undefined && noun === fact.noun) || (units && fact.units && isSameUnit(units, fact.units));
  return !isMeasure && !numbers.some(isRival);
}

export const isMoney = ({ units, code }: Pick<Fact, 'units' | 'code'>) =>
  isCurrencyCode(code ?? '') || units?.some((unit) => dimensionOf(unit) === 'money') === true;

/** Whether two units measure the same thing and differ, as days and months do. */
export const isRivalUnit = (a: Fact['units'] = [], b: Fact['units'] = []) =>
  !isSameUnit(a, b) && a.some((unit) => b.some((other) => dimensionOf(unit) === dimensionOf(other)));

/** A source's number as its header describes it, if the header is about amounts like `claimed`. */
export function applyHeader(stated: Fact, claimed: Fact): Fact {
  const { header, text } = stated;
  if (header === undefined || claimed.units === undefined) return stated;
  const { units = isMoney(claimed) ? claimed.units : [], code, scale } = header;
  if (!isSameUnit(units, claimed.units) && !isRivalUnit(units, claimed.units)) return stated;
  // A table in millions gives amounts per share as they are, with cents.
  const keepsOwnScale = (scale === 1 && isMoney(claimed)) || /[.,]\d\d$/.test(text);
  const scales = keepsOwnScale ? (stated.scales ?? [1]) : [scale];
  return { ...stated, units, code, scales, phrase: `${stated.phrase} under “${header.text}”` };
}

/** Whether a fact has another currency code or period than the numbers that it comes from, and nothing converts it. */
export function isRelabelled({ code, period }: Fact, origins: readonly Fact[]): boolean {
  const codes = [...new Set(origins.flatMap((origin) => origin.code ?? []))];
  const hasExchangeRate = origins.some((origin) => !origin.code && origin.readings[0]?.includes('.'));
  const hasPeriodFactor = origins.some(
    (origin) =>
      isFactor(origin) ||
      isSameUnit(origin.period ?? [], period ?? []) ||
      (isRivalUnit(origin.units, period) && !origin.period),
  );
  const hasOtherCurrency =
    code !== undefined &&
    codes.length === 1 &&
    codes[0] !== code &&
    isCurrencyCode(code) === isCurrencyCode(codes[0]!) &&
    !hasExchangeRate;
  const hasOtherPeriod = () =>
    !hasPeriodFactor && origins.some((origin) => isRivalUnit(origin.period, period));
  return hasOtherCurrency || hasOtherPeriod();
}

/** These convert between units of time and to percentages, so no source states them. */
export const commonFactors = [1, 2, 3, 4, 7, 12, 24, 52, 60, 100, 365, 1000];

/** Whether a number may convert between units, as 12 or "5 days" does. */
export const isFactor = ({ readings, units }: Fact) =>
  (commonFactors.includes(Number(readings[0])) ||
    (units !== undefined && /^(?:\d|1[0-2])$/.test(readings[0]!))) &&
  (units?.every((unit) => dimensionOf(unit) === 'time') ?? true);

/** The numbers with the same digits, whatever their scale, unit and sign. */
export function findNamesakes({ readings }: Fact, known: readonly Fact[]): readonly Fact[] {
  return known.filter(
    (fact) => fact.form !== 'day' && fact.readings.some((other) => readings.includes(other)),
  );
}

/** Whether a text has another amount in the unit of one of `figures`, as a change of that figure would. */
export function hasRivalFigure(figures: readonly Fact[], text: string): boolean {
  const kindsOf = ({ units = [] }: Fact) => units.map(({ kind }) => (kind === 'months' ? 'hours' : kind));
  const kinds = new Set(figures.flatMap(kindsOf));
  return (
    kinds.size > 0 &&
    findFacts(text).some((fact) => kindsOf(fact).some((kind) => kinds.has(kind)) && !isStated(fact, figures))
  );
}

function isDateStated(fact: Fact, known: readonly Fact[]): boolean {
  const readings = known.filter(({ kind }) => kind === 'date').flatMap((fact) => fact.readings);
  const years = known.flatMap(({ text }) => text.match(/\d{4}/g) ?? []);
  return fact.readings.some((reading) =>
    readings.some((other) => {
      const wanted = reading.split('-');
      const stated = other.split('-');
      // A letter often gives the year only once.
      const isYearKnown = stated[0] === '*' && years.includes(wanted[0]!);
      const isStated = (part: string, at: number) => part === stated[at] || (at === 0 && isYearKnown);
      return wanted.every((part, at) => part === '*' || isStated(part, at));
    }),
  );
}

export const isSameUnit = (a: readonly Unit[], b: readonly Unit[]) =>
  a.some((unit) => b.some(({ kind, factor }) => kind === unit.kind && factor === unit.factor));

function hasSameSign(claimed: Fact, stated: Fact, hasOwnWords: boolean): boolean {
  const isNegativeInTable = stated.sign === '(' && stated.isInTable;
  if (claimed.sign === '+') return stated.sign !== '-' && !isNegativeInTable;
  if (claimed.sign === '-') return stated.sign === '-' || stated.sign === '(' || stated.form === 'group';
  if (claimed.sign === '(' || stated.sign !== '-') return true;
  // A ledger writes spending with a minus.
  return stated.isInTable === true || (hasOwnWords && claimed.before?.at(-1) !== stated.before?.at(-1));
}

/** Whether two numbers are equal after scales and units are converted, whatever their signs. */
export function isSameAmount(claimed: Fact, stated: Fact): boolean {
  const hasUnitOrScale = claimed.units !== undefined || claimed.scales?.includes(1) === false;
  if (stated.form === 'day' && hasUnitOrScale) return false;
  return listRatios(claimed.units, stated).some((ratio) =>
    stated.readings.some((reading) =>
      reading.length > 15 || Number.isNaN(Number(reading))
        ? claimed.readings.includes(reading) ||
          (reading.includes('.') && isValueOf(claimed, Number(reading) * ratio))
        : (stated.scales ?? [1]).some((scale) =>
            isValueOf(claimed, Number(reading) * scale * ratio, stated.form === undefined),
          ),
    ),
  );
}

/** What the stated number must be multiplied by to have the claimed unit. */
export function listRatios(wanted: Fact['units'], { units, readings }: Fact): readonly number[] {
  if (wanted !== undefined && units !== undefined) {
    return wanted.flatMap((to) =>
      units.flatMap(({ kind, factor }) => (kind === to.kind ? factor / to.factor : [])),
    );
  }
  const isHundredths = (list: Fact['units']) =>
    list?.some(({ kind, factor }) => kind === '%' || factor === 0.01);
  // A cell with 0.19 may be 19 % or 19 cents.
  return [
    1,
    ...(isHundredths(wanted) && Number(readings[0]) < 1 ? [100] : []),
    ...(isHundredths(units) ? [0.01] : []),
  ];
}

/** Whether the fact is `exact`, or that number rounded. With few digits, too many numbers would round to any claim. */
export function isValueOf(
  { readings, scales = [1] }: Fact,
  exact: number,
  mayRound = true,
  digitsMin = 3,
): boolean {
  return readings.some((reading) =>
    scales.some((scale) => {
      const value = Number(reading);
      const error = Math.abs(exact / scale - Number(reading));
      if (error <= 1e-12 * value) return true;
      const decimals = reading.split('.')[1]?.length ?? 0;
      const digits = reading.replace(/^[0.]+|\./g, '').length;
      const digitsNeeded = decimals > 0 || scale > 1 ? Math.min(2, digitsMin) : digitsMin;
      const isPrecise = digits >= digitsNeeded;
      // "About 230,000"
      const zeros = decimals === 0 && value >= 10_000 ? /0*$/.exec(reading)![0].length : 0;
      const errorMax = zeros > 0 ? Math.min(0.5 * 10 ** zeros, 0.002 * value) : 0.5 * 10 ** -decimals;
      return mayRound && isPrecise && error <= errorMax + 1e-9;
    }),
  );
}
