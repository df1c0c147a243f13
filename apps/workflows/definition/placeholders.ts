/**
 * Expands `{{name.field}}` placeholders in a step's texts, and evaluates `if` conditions. Substituted text is never
 * expanded again.
 */
import { AmpError } from '../../../protocol/errors.ts';
import { parseJsonExactly } from '../../../protocol/json.ts';

/** Values, and the outputs of earlier steps, by name. `null` stands for a step that gave none. */
export type FlowScope = ReadonlyMap<string, unknown>;

const placeholder = /\{\{\s*([\p{L}\p{N}_.-]+)\s*\}\}/gu;

export function listPlaceholders(text: string): readonly string[] {
  return [...text.matchAll(placeholder)].map((match) => match[1]!);
}

export function outputText(value: unknown): string {
  if (typeof value === 'string') return value;
  return value == null ? '' : JSON.stringify(value);
}

export function fillIn(text: string, scope: FlowScope): string {
  return text.replaceAll(placeholder, (_, path: string) => outputText(lookUpPath(path, scope)));
}

/** JSON in a model's text, fenced or not; any other value as it is. */
export function readOutputData(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  try {
    return parseJsonExactly(/```(?:json)?([\s\S]*?)```/.exec(value)?.[1] ?? value);
  } catch {
    return value;
  }
}

/** @throws AmpError AMP-2602 for a field that is not there. */
export function lookUpPath(path: string, scope: FlowScope): unknown {
  const [name = '', ...inner] = path.split('.');
  return inner.reduce((value, field) => {
    const data = readOutputData(value);
    if (data === null) return null;
    if (typeof data === 'object' && Object.hasOwn(data, field)) return Reflect.get(data, field);
    throw new AmpError(
      'AMP-2602',
      `There is no ${path}: ${name} gave ${outputText(scope.get(name)).slice(0, 200)}`,
    );
  }, scope.get(name));
}

/**
 * Normalises an answer for comparison: lower case, without the punctuation and Markdown that models put around a word.
 */
export function plainAnswer(value: unknown): string {
  return (
    outputText(value)
      .normalize()
      .replaceAll('\u00a0', ' ')
      .toLowerCase()
      // Removes spaces, quotation marks and asterisks from both ends, and `.` and `!` from the end.
      .replace(/^[\s*"'`]+|(?<![\s*"'`.!])[\s*"'`.!]+$/g, '')
  );
}

export function readCondition(said: string) {
  // A condition is a path, a test and a value, as in `review.verdict is not good` or `{{score}} >= 3`.
  const [, path, test = '', wanted = ''] =
    /^(?:\{\{)?([\p{L}\p{N}_.-]+)(?:\}\})? +(is not|is|contains|lacks|[<>]=?) +(.+)$/u.exec(
      said.replaceAll('\u00a0', ' '),
    ) ?? [];
  return path === undefined ? undefined : { path, test, wanted };
}

/** @throws AmpError AMP-2602 when something that is no number is compared as one. */
export function conditionHolds(said: string, scope: FlowScope): boolean {
  const { path, test, wanted } = readCondition(said)!;
  const value = lookUpPath(path, scope);
  const left = plainAnswer(value);
  const right = plainAnswer(fillIn(wanted, scope));
  if (test === 'is') return left === right;
  if (test === 'is not') return left !== right;
  if (test === 'contains') return left.includes(right);
  if (test === 'lacks') return !left.includes(right);
  if (value === null) return false;
  const areIntegers = [left, right].every((side) => /^-?\d{1,100}$/.test(side));
  const difference = areIntegers
    ? Number(BigInt(left) - BigInt(right))
    : Number(left || Number.NaN) - Number(right);
  if (Number.isNaN(difference)) {
    throw new AmpError(
      'AMP-2602',
      `"${said}" compares numbers, not "${left.slice(0, 80)}" and "${right.slice(0, 80)}".`,
    );
  }
  if (difference === 0) return test.endsWith('=');
  const isGreater = difference > 0;
  return test.startsWith('>') ? isGreater : !isGreater;
}
