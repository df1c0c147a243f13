/** Evaluates the arithmetic that a sentence writes out, such as "(€42,000 − €6,000) ÷ 5". */
import type { Fact } from './facts.ts';

export interface WrittenFormula {
  readonly operands: readonly Fact[];
  /** The formula's result without a sign, for each decimal mark. */
  readonly values: readonly number[];
}

/** A longer sentence is a list or a table. */
const charsMax = 600;
/** A number, with the word for what it counts. */
const operand = String.raw`\({0,4}#\d+#(?: \p{L}{2,})?\){0,4}`;
/** A dash or slash without spaces joins a range or a code. */
const formulaPattern = new RegExp(`${operand}(?:(?: ?[+−×÷] ?| [-–x*/] )${operand})+`, 'gu');

/** Lists the formulas that a sentence writes out. `facts` are the sentence's facts. */
export function listWrittenFormulas(sentence: string, facts: readonly Fact[]): readonly WrittenFormula[] {
  const numbers = facts.filter(({ kind, form }) => kind === 'number' && form === undefined);
  if (sentence.length > charsMax) return [];
  let marked = '';
  let rest = sentence.normalize('NFKC').replaceAll('**', '');
  for (const [index, { phrase = '' }] of numbers.entries()) {
    const at = rest.indexOf(phrase);
    if (at < 0) return [];
    marked = `${marked}${rest.slice(0, at)}#${index}#`;
    rest = rest.slice(at + phrase.length);
  }
  return [...(marked + rest).matchAll(formulaPattern)].flatMap(({ 0: written, index, input }) => {
    const tokens: string[] = written.replaceAll(/\p{L}{2,}|#/gu, '').match(/\d+|\S/g) ?? [];
    const operands = tokens.flatMap((token) => numbers[Number(token)] ?? []);
    // An operator outside the match belongs to a part that was not understood.
    const isPart =
      /^[^=≈#]*[+−×÷^]/.test(input.slice(index + written.length)) ||
      /[+−×÷^][^=≈#]*$/.test(input.slice(0, index));
    if (isPart || !/[+−×÷=]/.test(input)) return [];
    return { operands, values: [0, -1].map((reading) => Math.abs(evaluate([...tokens], numbers, reading))) };
  });
}

/** Consumes `tokens` up to the closing bracket. A token of digits is an index into `numbers`. */
function evaluate(tokens: string[], numbers: readonly Fact[], reading: number): number {
  let sum = 0;
  let product = 0;
  for (let operator: string | undefined = '+'; operator && operator !== ')'; operator = tokens.shift()) {
    const token = tokens.shift();
    const { readings, scales, sign, units } = numbers[Number(token)] ?? {};
    const signFactor = sign === '-' ? -1 : 1;
    const percentFactor = units?.[0]?.kind === '%' ? 0.01 : 1;
    const factor = (scales?.[0] ?? 1) * signFactor * percentFactor;
    const value = token === '(' ? evaluate(tokens, numbers, reading) : Number(readings?.at(reading)) * factor;
    if ('×x*'.includes(operator)) product *= value;
    else if ('÷/'.includes(operator)) product /= value;
    else {
      sum = sum + product;
      product = operator === '+' ? value : -value;
    }
  }
  return sum + product;
}
