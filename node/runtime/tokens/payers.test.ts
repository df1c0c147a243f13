import { expect, test, vi } from 'vitest';
import type { Access } from '../../permissions/index.ts';
import type { PeerCore } from '../core/index.ts';
import type { Admissions } from './admissions.ts';
import { Payers } from './payers.ts';
import type { People } from './people.ts';

test.each([
  [false, 'the pass of ann'],
  [true, expect.stringMatching(/^a pass of .*shop$/)],
])('a token that shows a valid pass pays itself if it has a budget: %s', (hasBudget, expected) => {
  const nobody = { ownerOf: () => undefined, ownerOfPersonal: () => undefined };
  const payers = new Payers({} as PeerCore, nobody as unknown as People, {} as Admissions);
  vi.spyOn(payers, 'read').mockReturnValue({ name: 'ann', expiresAt: Infinity });
  vi.spyOn(payers, 'sign').mockImplementation(({ name }) => `a pass of ${name}`);

  const token = { name: 'shop', hash: 'issued', hasBudget } as Access;
  expect(payers.stamp(token, 'the pass of ann', 0)).toEqual(expected);
});
