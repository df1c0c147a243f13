/** The chat's requests to the node. */
import { useEffect, useState } from 'preact/hooks';
import { followChat } from '../../../server/web-api/browser/chat-events.ts';
import type { Chat } from '../../../server/web-api/browser/chat-types.ts';
import type { ChatAct } from '../../../server/web-api/chat/chats.ts';
import type { SharedFolder } from '../../../server/web-api/shared.ts';
import { callNode, onChange, type Polled, postToNode } from '../parts/node-calls.ts';

const retryMs = 2_000;
/** Each listing is an entry in every owner's access log. */
const foldersKeptMs = 300_000;

export const actInChat = (wanted: ChatAct) =>
  postToNode<{ chat: string; warning?: string }>(
    'page/chats',
    wanted.act === 'ask' ? { ...wanted, takesQuestions: true } : wanted,
  );

/** The conversation, with its running turn while that is written. It is read again after each change by the user. */
export function useChat(id: string | undefined): Polled<Chat> {
  const [state, setState] = useState<Polled<Chat>>({});
  useEffect(() => {
    if (id === undefined) return undefined;
    let reading = new AbortController();
    let retry: ReturnType<typeof setTimeout> | undefined;
    async function read(): Promise<void> {
      clearTimeout(retry);
      reading.abort();
      reading = new AbortController();
      const { signal } = reading;
      try {
        let isRunning = false;
        for await (const [value] of followChat(await callNode(`page/chats/${id}`, { signal }))) {
          isRunning = value.turns.at(-1)?.state === 'running';
          setState({ value });
        }
        if (isRunning) throw new Error('The node does not answer.');
      } catch (error) {
        if (signal.aborted) return;
        const isGone = (error as Error).cause === 404;
        setState(({ value }) => ({ value: isGone ? undefined : value, error: (error as Error).message }));
        if (!isGone) retry = setTimeout(read, retryMs);
      }
    }
    const stop = onChange(read);
    void read();
    return () => {
      stop();
      clearTimeout(retry);
      reading.abort();
    };
  }, [id]);
  return state;
}

let folders: { readonly atMs: number; readonly list: Promise<readonly SharedFolder[]> } | undefined;

/** The shared folders. They are listed again when `isFresh` becomes true. */
export function useFolders(isFresh = false): Polled<readonly SharedFolder[]> {
  const [state, setState] = useState<Polled<readonly SharedFolder[]>>({});
  useEffect(() => {
    if (isFresh || folders === undefined || folders.atMs + foldersKeptMs < Date.now())
      folders = { atMs: Date.now(), list: callNode('page/folders').then((response) => response.json()) };
    folders.list.then(
      (value) => setState({ value }),
      ({ message }: Error) => {
        folders = undefined;
        setState({ error: message });
      },
    );
  }, [isFresh]);
  return state;
}
