/** Stores the error of a step, and rebuilds it with its class and its fields. */
import { AmpError, type ErrorCode, errorTable } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { maskSecrets } from '../../mask-secrets.ts';
import { toText } from '../keyed/texts.ts';
import type { ErrorClass } from '../types.ts';

export interface Failure {
  readonly name: string;
  readonly message: string;
  /** The name of its declared or built-in class. */
  readonly class?: string | undefined;
  readonly code?: ErrorCode | undefined;
  readonly what?: string | undefined;
  /** A handler may pass it on, so it must be the same in each attempt. */
  readonly stack?: string | undefined;
}

const builtIn: readonly ErrorClass[] = [TypeError, RangeError, SyntaxError, ReferenceError, URIError];
/** HTTP clients keep the credentials of a request in these. Only a declared class stores them. */
const requestFields = ['headers', 'request', 'config', 'options'];

export const messageOf = (error: unknown) =>
  maskSecrets(error instanceof AmpError ? error.what : String(fieldsOf(error).message ?? error));

export async function describeFailure(error: unknown, declared: readonly ErrorClass[]): Promise<string> {
  const { name = 'Error', message = error } = fieldsOf(error);
  const own = error instanceof AmpError ? error : undefined;
  const isInstance = (errorClass: ErrorClass) => error instanceof errorClass;
  const failure: Failure = {
    name: String(name === 'Error' && error instanceof Error ? error.constructor.name : name),
    message: maskSecrets(String(message)),
    class: [...declared, ...builtIn].find(isInstance)?.name,
    code: own?.code,
    what: own && maskSecrets(own.what),
    stack: error instanceof Error && typeof error.stack === 'string' ? maskSecrets(error.stack) : undefined,
  };

  const fields = own?.facts ?? (await readFields(error, declared.some(isInstance)));
  // Facts that cannot be stored must not hide the error.
  return toText('', fields, { failure }).catch(() => toText('', undefined, { failure }));
}

export function rebuildError(failure: Failure, fields: unknown, declared: readonly ErrorClass[]): Error {
  const error = buildError(failure, fields, declared);
  if (failure.stack !== undefined) error.stack = failure.stack;
  return error;
}

function buildError(failure: Failure, fields: unknown, declared: readonly ErrorClass[]): Error {
  const { name, message, code, what = '' } = failure;
  if (code !== undefined && Object.hasOwn(errorTable, code)) {
    return Object.assign(new AmpError(code, what, Object(fields)), { name, message });
  }

  // The error class's constructor may take any arguments, and its prototype may have getters. So call
  // neither.
  const { prototype } =
    [...declared, ...builtIn].find((errorClass) => errorClass.name === failure.class) ?? Error;
  const error = Object.setPrototypeOf(new Error(message), prototype);
  return Object.defineProperties(error, Object.getOwnPropertyDescriptors({ ...fieldsOf(fields), name }));
}

/** Leaves out a field that cannot be stored, such as a socket, or that has a secret somewhere inside. */
async function readFields(error: unknown, isDeclared: boolean): Promise<object> {
  if (typeof error !== 'object' || error === null) return {};
  const { code, status, cause } = fieldsOf(error);
  const { name: _name, message: _message, stack: _stack, ...own } = fieldsOf(error);
  // `fetch` has the code of a network error in its cause.
  const causeCode = fieldsOf(cause).code;
  const all = { code, status, ...own, cause: causeCode === undefined ? undefined : { code: causeCode } };
  const kept: [string, unknown][] = [];

  for (const [key, given] of Object.entries(all)) {
    if (!isDeclared && requestFields.includes(key)) continue;
    const field = typeof given === 'string' ? maskSecrets(given) : given;
    const [text] = await Promise.allSettled([toText('', field)]);
    if (text.status === 'fulfilled' && maskSecrets(text.value) === text.value) kept.push([key, field]);
  }
  return Object.fromEntries(kept);
}
