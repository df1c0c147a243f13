import { expect, test } from 'vitest';
import { describeAccess } from './describe-access.ts';
import type { DocumentAccess } from './passage.ts';

const dana = { requester: 'did:key:dana', person: 'dana', by: 'asker', action: 'search', files: [] };
const impostor = { ...dana, requester: 'did:key:12345678', person: undefined, requesterName: 'dana' };
const readers = [{ agent: 'did:key:helper', agentName: 'helper-0', person: 'olga' }];
const sent = (...pages: number[]) => [{ file: 'pay.pdf', pages }];

test('each question is one row, and an agent’s own name does not pass for a person’s', () => {
  const entries: DocumentAccess[] = [
    { ...dana, at: 0, files: sent(3) },
    { ...dana, at: 100, files: sent(1, 3) },
    { ...dana, at: 4_000, action: 'admit', readers },
    { ...impostor, at: 5_000, refusal: 'not in the audience' },
    { ...dana, at: 30_000, job: 'a', readers },
    { ...dana, at: 40_000, files: sent(9) },
    { ...dana, at: 50_000, job: 'a', action: 'read', readers, files: sent(2) },
    { ...dana, at: 60_000 },
  ];
  expect(describeAccess(entries, String)).toEqual([
    ['0', 'dana', 'pay.pdf (p. 1, 2, 3)', 'helper-0 (run by olga)'],
    ['5000', 'no person’s token (agent "dana", …12345678)', 'refused: not in the audience', ''],
    ['40000', 'dana', 'pay.pdf (p. 9)', ''],
    ['60000', 'dana', 'nothing', ''],
  ]);
});
