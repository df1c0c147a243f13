/** A conversation through each HTTP interface, held as its clients hold one. */
import { vi } from 'vitest';
import { listTurns } from '../../../apps/jobs/answer/index.ts';
import type { Turn } from '../../../protocol/job/messages.ts';
import type { JobStory } from '../../../server/web-api/browser/api-types.ts';
import { momentOf } from '../../../web/ui/job/job-snapshot.ts';

type Call = (route: string, body?: object) => Promise<string>;
/** Returns the answer, or the error, as text. Each call continues the conversation. */
type Chat = (question: string) => Promise<string>;

export const callTool = (call: Call, name: string, input: object) =>
  call('POST /mcp?model=local', {
    jsonrpc: '2.0',
    id: 1,
    method: 'tools/call',
    params: { name, arguments: input },
  });

/** An MCP conversation has a label of its own. */
export function inNewConversation(call: Call): Call {
  const conversation = crypto.randomUUID();
  return (route, body) => call(`${route}&conversation=${conversation}`, body);
}

export const chats = {
  mcp(given) {
    const call = inNewConversation(given);
    let id: string | undefined;
    return async (question) => {
      const text = await callTool(call, 'ask', { question, continue: id });
      id = /answer of job ([\w-]+)/.exec(text)?.[1];
      return text;
    };
  },
  a2a(call) {
    const contextId = crypto.randomUUID();
    return (text) =>
      call('POST /a2a/message:send', {
        message: { messageId: crypto.randomUUID(), contextId, role: 'ROLE_USER', parts: [{ text }] },
      });
  },
  openai(call) {
    const messages: object[] = [];
    return async (content) => {
      messages.push({ role: 'user', content });
      const text = await call('POST /v1/chat/completions', { model: 'ampmesh', messages });
      messages.push({
        role: 'assistant',
        content: JSON.parse(text).choices?.[0].message.content ?? 'Failed.',
      });
      return text;
    };
  },
  web(call) {
    let conversation: readonly Turn[] | undefined;
    return async (query) => {
      const started = await call('POST /page/acts', {
        act: 'ask',
        query,
        files: [],
        review: false,
        conversation,
      });
      const { id } = JSON.parse(started);
      if (id === undefined) return started;
      const read = async (): Promise<JobStory> => JSON.parse(await call(`GET /page/jobs/${id}`));
      await vi.waitUntil(async () => (await read()).head?.end !== undefined, {
        interval: 200,
        timeout: 300_000,
      });
      const { view, answer } = momentOf(await read(), Date.now());
      conversation = answer.text === '' ? undefined : listTurns(view, answer.text);
      return answer.text;
    };
  },
} satisfies Record<string, (call: Call) => Chat>;
