import { expect, test } from 'vitest';
import { messageIdPattern } from '../../protocol/message-id.ts';
import type { Welcome } from './connection.ts';
import { createSealer } from './sealer.ts';

test('messages of one millisecond sort in the order in which they were sent', async () => {
  const sealer = createSealer({
    key: undefined,
    name: 'a',
    welcome: async () => ({}) as Welcome,
    keep: async () => '',
  });
  sealer.heard(Date.now() + 20_000);
  const sealed = await Promise.all(
    Array.from({ length: 50 }, () => sealer.seal({ type: 'question', content: '?' })),
  );
  const ids = sealed.map(({ id }) => id);
  expect(ids).toEqual(ids.filter((id) => messageIdPattern.test(id)).sort());
});
