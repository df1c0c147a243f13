/** `AmpError` for a caller's mistakes and failed operations, and `Refusal` for a remote peer's. */
import { errorTable } from './error-table.ts';

export { errorTable };
export type ErrorCode = keyof typeof errorTable;
export type ErrorName = (typeof errorTable)[ErrorCode]['name'];
type CodeNamed<Name> = {
  [Code in ErrorCode]: (typeof errorTable)[Code]['name'] extends Name ? Code : never;
}[ErrorCode];

/**
 * A caller's mistake or a failed operation. Match on `code`, never on the text.
 * The text says what was wrong and where, then what to do.
 */
export class AmpError extends Error {
  readonly code: ErrorCode;
  /** The description of the problem, without the code and the advice. */
  readonly what: string;
  /** Facts for programs: the wrong path, the limit, the id. */
  readonly facts: Readonly<Record<string, unknown>>;

  /** @param todo replaces the code's usual advice where that does not apply. */
  constructor(
    code: ErrorCode,
    what: string,
    facts: Readonly<Record<string, unknown>> = {},
    cause?: unknown,
    todo: string = adviceFor(code, facts.path),
  ) {
    super(`${code} ${what} ${todo}`, cause === undefined ? undefined : { cause });
    this.name = 'AmpError';
    this.code = code;
    this.what = what;
    this.facts = facts;
  }
}

/** Whether the error is an `AmpError` whose code has one of these names in the table. */
export function isErrorNamed<Name extends ErrorName>(
  error: unknown,
  ...names: readonly Name[]
): error is AmpError & { readonly code: CodeNamed<Name> } {
  return error instanceof AmpError && isCodeNamed(error.code, ...names);
}

/** The same for the code of a refusal, a frame or a stored failure. */
export function isCodeNamed(code: unknown, ...names: readonly ErrorName[]): boolean {
  const name = errorNameOf(code);
  return name !== undefined && names.includes(name);
}

/** The name of a code in the table. A later release may send a code that has none here. */
export function errorNameOf(code: unknown): ErrorName | undefined {
  const isKnown = typeof code === 'string' && Object.hasOwn(errorTable, code);
  return isKnown ? errorTable[code as ErrorCode].name : undefined;
}

/** A vote takes no files, so the usual advice for AMP-1002 does not help. `python/ampmesh/protocol/well_formed.py` has it too. */
const adviceOnLongVote =
  'Keep the question and its options short, and let the voters get long material by calling a skill.';

/** What to do about an error. @param path the field that was refused */
export function adviceFor(code: ErrorCode, path?: unknown): string {
  const isLongVote = isCodeNamed(code, 'too-large') && /^(question|options)\b/.test(String(path));
  return isLongVote ? adviceOnLongVote : errorTable[code].todo;
}

/** A remote peer's or agent's fault, as a value: decoders and validators answer with it and never throw. */
export interface Refusal {
  readonly code: ErrorCode;
  /** A description of the problem for users. */
  readonly message: string;
  /** Where, as a JSON path such as `to.capability`; empty for the whole. */
  readonly path: string;
}

export type Checked<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly refusal: Refusal };

/** Build the refusing half of a {@link Checked}. */
export function refuse(
  code: ErrorCode,
  message: string,
  path = '',
): { readonly ok: false; readonly refusal: Refusal } {
  return { ok: false, refusal: { code, message, path } };
}

export function accept<T>(value: T): { readonly ok: true; readonly value: T } {
  return { ok: true, value };
}

/** Appended when a semantic search finds nothing. */
export const multilingualAdvice =
  'If requests and agents use different languages, set `embedder: multilingual` on every node.';
