/** Arithmetic for an LLM, so that a sum or a deadline in its answer comes from code and can be checked. */
import { addMonths } from '../../../documents/client/index.ts';

const dayMs = 86_400_000;
const date = '(\\d{4}-\\d\\d-\\d\\d)';
const shifted = new RegExp(`^${date}((?:\\s*[+-]\\s*\\d+\\s*(?:day|week|month|year)s?)+)$`);
const difference = new RegExp(`^${date}\\s*-\\s*${date}$`);

/**
 * Evaluates `+ - * /` with parentheses, `2026-03-31 - 45 days`, or the days between two dates.
 * @throws Error for anything else
 */
export function calculate(expression: string): string {
  const text = expression.trim();
  const [, later, earlier] = difference.exec(text) ?? [];
  if (later !== undefined) {
    return `${(readDate(later).getTime() - readDate(earlier!).getTime()) / dayMs} days`;
  }
  const [, start, steps] = shifted.exec(text) ?? [];
  if (start !== undefined) {
    return [...steps!.matchAll(/([+-])\s*(\d+)\s*(\w)/g)]
      .reduce((day, [, sign, count, unit]) => shift(day, Number(`${sign}${count}`), unit!), readDate(start))
      .toISOString()
      .slice(0, 10);
  }
  // Fifteen digits hide the error of binary fractions.
  return String(Number(evaluate(text).toPrecision(15)));
}

function readDate(text: string): Date {
  const day = new Date(text);
  if (Number.isNaN(day.getTime()) || !day.toISOString().startsWith(text)) {
    throw new Error(`${text} is no date.`);
  }
  return day;
}

function shift(day: Date, count: number, unit: string): Date {
  if (unit === 'd' || unit === 'w') return new Date(day.getTime() + count * dayMs * (unit === 'w' ? 7 : 1));
  return new Date(addMonths(day.getTime(), count * (unit === 'y' ? 12 : 1)));
}

function evaluate(text: string): number {
  const tokens: string[] = text.match(/\d+(?:\.\d+)?|\S/g) ?? [];
  const hasOperator = tokens.slice(1).some((token) => '+-*/'.includes(token));
  const take = (...wanted: string[]) => (wanted.includes(tokens[0] ?? '') ? tokens.shift() : undefined);
  function factor(): number {
    if (take('-')) return -factor();
    if (!take('(')) return Number(tokens.shift());
    const value = sum();
    return take(')') ? value : Number.NaN;
  }
  function product(): number {
    let value = factor();
    for (let sign = take('*', '/'); sign; sign = take('*', '/')) {
      value = sign === '*' ? value * factor() : value / factor();
    }
    return value;
  }
  function sum(): number {
    let value = product();
    for (let sign = take('+', '-'); sign; sign = take('+', '-')) {
      value += sign === '+' ? product() : -product();
    }
    return value;
  }
  const value = sum();
  if (!hasOperator || tokens.length > 0 || !Number.isFinite(value)) {
    throw new Error('Use plain numbers with + - * / and parentheses, or dates as in "2026-03-31 - 45 days".');
  }
  return value;
}

/** The `by` of a source that is a calculation. */
export const calculationAuthor = 'calculation';
