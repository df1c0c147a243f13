/** Reads a conversation from the node, and follows its running turn. */
import type { Chat, ChatEvent, ChatTurn } from './chat-types.ts';

/**
 * Yields the conversation after each change, with the events since the previous change. The stream ends when no
 * turn runs.
 */
export async function* followChat(response: Response): AsyncGenerator<[Chat, readonly ChatEvent[]]> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let chat: Chat | undefined;
  let rest = '';
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    const lines = read.value.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    const events = lines.filter((line) => line !== '').map((line): ChatEvent => JSON.parse(line));
    for (const event of events) {
      chat = event.chat ?? { ...chat!, turns: chat!.turns.with(-1, applyEvent(chat!.turns.at(-1)!, event)) };
    }
    if (events.length > 0) yield [chat!, events];
  }
}

export function applyEvent(before: ChatTurn, { turn, piece = '', isReset, step }: ChatEvent): ChatTurn {
  if (turn !== undefined) return turn;
  const steps = step === undefined ? before.steps : [...before.steps, step];
  if (isReset) return { ...before, draft: '', withdrawn: before.draft || before.withdrawn };
  return { ...before, steps, draft: (before.draft ?? '') + piece };
}
