/** The text that follows an answer in a chat completion. */
import { expect, test } from 'vitest';
import type { CallerAnswer } from '../../../server/callers/ask-for-caller.ts';
import { describeRest } from '../../../server/openai/chat-reply.ts';

test('links to files name the permission that a download needs', () => {
  const files = [{ name: 'a.csv', sha256: 'abc', from: 'did:key:z' }];
  const answer = { end: 'complete', open: [], files } as unknown as CallerAnswer;
  expect(describeRest(answer, 'http://node')).toBe(
    '\n\nFiles (they need a token with the "ask" permission):\n- a.csv: http://node/blobs/abc?from=did:key:z',
  );
});
