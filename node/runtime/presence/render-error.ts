/** Serializes an `error` message for an agent, including the advice for its error code. */
import { errorTable, type Refusal } from '../../../protocol/errors.ts';
import { limits } from '../../../protocol/limits.ts';

export function renderError(
  refusal: Refusal,
  about: string | undefined,
  facts?: Readonly<Record<string, unknown>>,
): string {
  const message = `${refusal.message} ${errorTable[refusal.code].todo}`;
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
