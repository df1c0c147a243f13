/** Serializes an `error` message for an agent, including the advice for its error code. */

import { adviceFor, type ErrorName, isCodeNamed, type Refusal } from '../../../protocol/errors.ts';
import { limits } from '../../../protocol/limits.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';

/** The errors about the form or size of one field. */
const fieldErrors: readonly ErrorName[] = [
  'not-json',
  'too-large',
  'too-deep',
  'schema',
  'bad-number',
  'bad-edit',
  'bad-claim',
];

export function renderError(
  refusal: Refusal,
  about: string | undefined,
  facts?: Readonly<Record<string, unknown>>,
): string {
  const { code, path } = refusal;
  // Clients show only the message and not the `path`, so the message must name the field too.
  const lacksField =
    isCodeNamed(code, ...fieldErrors) && path !== '' && !refusal.message.includes(`\`${path}\``);
  const field = lacksField ? `\`${cutText(path, limits.keyLengthMax)}\`: ` : '';
  const message = `${field}${refusal.message} ${adviceFor(code, path)}`;
  return JSON.stringify({
    type: 'error',
    code: refusal.code,
    message,
    ...(refusal.path === '' ? {} : { path: refusal.path }),
    about,
    facts,
  });
}

/**
 * Extracts an identifier from a malformed message (its id, or its request, task or similar) for the error's `about`.
 */
export function aboutOf(text: string): string | undefined {
  let said: Readonly<Record<string, unknown>>;
  try {
    said = JSON.parse(text) ?? {};
  } catch {
    return /"id"\s*:\s*"([0-9a-f-]{36})"/.exec(text)?.[1];
  }
  const { capability } = said;
  const announced =
    typeof capability === 'object' && capability !== null
      ? ((capability as { readonly capability?: unknown }).capability ?? 'main')
      : capability;
  const names = [said.id, said.request, said.subscription, said.decision, said.task, announced];
  return names.find((name) => typeof name === 'string' && name.length <= limits.keyLengthMax) as
    | string
    | undefined;
}
