/** Deleting a conversation says what remains. */
import { expect, test } from 'vitest';
import { createMemoryStore } from '../../client.ts';
import { openChatStore } from '../../server/web-api/chat/chat-store.ts';
import { openChats } from '../../server/web-api/chat/chats.ts';

const lease = { name: 'lease.pdf', sha256: 'a'.repeat(64), bytes: 1, mediaType: 'application/pdf' };

test.each([
  [[], undefined],
  [[lease], expect.stringContaining('attachments remain')],
])('a conversation with the attachments %j', async (files, warning) => {
  const rows = createMemoryStore();
  const store = openChatStore(rows);
  store.put({ id: 'chat', title: 'Rent', at: 0 });
  store.putTurn('chat', { id: 'turn', at: 0, question: 'Rent?', files, state: 'done', steps: [] });
  // Without a job to erase, neither the node nor the agent is used.
  const chats = openChats({} as never, rows, { agent: async () => ({}) } as never, new Map());
  expect(await chats.perform({ act: 'delete', chat: 'chat' })).toEqual({ warning });
  expect(chats.list('')).toEqual([]);
});
