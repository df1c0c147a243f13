/** Catches the mistakes of callers without a type check that would otherwise cost money or give a confusing error. */

import { AmpError } from '../../../protocol/errors.ts';
import { readWindow } from '../../../protocol/sources/index.ts';
import type { AskInit } from '../job/index.ts';

const budgetKinds = ['tokens', 'cost', 'calls'];

/** @throws AmpError AMP-1502 */
export function checkRequest({ query, budget, since, until }: AskInit): void {
  if (typeof query !== 'string') {
    throw new AmpError('AMP-1502', 'The option "query" must be the text of the request.');
  }
  readWindow({ since, until }, Date.now());
  const [unknown] =
    Object.entries(budget ?? {}).find(
      ([kind, limit]) => typeof limit === 'number' && !budgetKinds.includes(kind),
    ) ?? [];
  if (unknown !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `A budget has no limit "${unknown}". It may have ${budgetKinds.join(', ')}.`,
    );
  }
}
