/** The chat's requests to the node. */
import { followChat } from '../../../server/web-api/browser/chat-events.ts';
import type { Chat } from '../../../server/web-api/browser/chat-types.ts';
import type { ChatAct } from '../../../server/web-api/chat/chats.ts';
import type { SharedFolder } from '../../../server/web-api/shared.ts';
import { callNode, postToNode } from '../parts/node-calls.ts';
import { type Loaded, useLoaded, useNode } from '../parts/node-data.ts';

export const actInChat = (wanted: ChatAct) =>
  postToNode<{ chat: string; warning?: string }>(
    'page/chats',
    wanted.act === 'ask' ? { ...wanted, takesQuestions: true } : wanted,
  );

/** The conversation, with its running turn while that is written. It is read again after each change by the user. */
export function useChat(id: string): Loaded<Chat> {
  return useLoaded<Chat>(
    ['chat', id],
    async ({ signal, show }) => {
      let value: Chat | undefined;
      for await ([value] of followChat(await callNode(`page/chats/${id}`, { signal }))) show(value);
      if (value?.turns.at(-1)?.state === 'running') throw new Error('The node does not answer.');
      return { value };
    },
    { pace: 'stream' },
  );
}

/** The shared folders. Their counts change while one is being indexed. */
export function useFolders(): Loaded<readonly SharedFolder[]> {
  return useNode<readonly SharedFolder[]>('page/folders', {
    pace: (folders) => (folders?.some(({ pendingCount }) => pendingCount) ? 'usual' : 'shares'),
  });
}
