/** One streamed question through each programmatic interface. `onText` is called for each piece of the answer. */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import OpenAI from 'openai';
import { ask, composeAnswer } from '../../../client.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { openSharedVenv } from '../../python/venv.ts';
import type { ChatScene } from '../../web/chat-scene.ts';

type Streamer = (question: string, onText: () => void) => Promise<{ text: string; outcome: unknown }>;

const { python } = await openSharedVenv();
const pythonProgram = `
import asyncio, sys
from ampmesh import Agent
answer = asyncio.run(Agent("reader").ask(sys.argv[1], on_text=lambda piece: print(piece, end="")))
print("\\n" + answer.outcome)
`;

export function listStreamers({ node: { httpUrl, agentToken }, watcher, mesh }: ChatScene) {
  const headers = { authorization: `Bearer ${agentToken}` };
  return {
    library: async (query, onText) => composeAnswer(await ask(watcher, { query, onText: () => onText() })),
    async openai(content, onText) {
      const client = new OpenAI({ baseURL: `${httpUrl}/v1`, apiKey: agentToken });
      const answer = { text: '', outcome: undefined as unknown };
      const messages = [{ role: 'user' as const, content }];
      for await (const chunk of await client.chat.completions.create({
        model: 'ampmesh',
        messages,
        stream: true,
      })) {
        const piece = chunk.choices[0]!.delta.content;
        if (piece) onText();
        answer.text += piece ?? '';
        answer.outcome ??= fieldsOf(chunk).outcome;
      }
      return answer;
    },
    async mcp(question, onText) {
      const client = new Client({ name: 'test', version: '1' });
      await client.connect(
        new StreamableHTTPClientTransport(new URL(`${httpUrl}/mcp`), { requestInit: { headers } }),
      );
      const { content } = await client.callTool(
        { name: 'ask', arguments: { question } },
        { onprogress: ({ message }) => message?.startsWith('Writing: ') && onText() },
      );
      await client.close();
      const text = content.map((part) => (part.type === 'text' ? part.text : '')).join();
      return { text, outcome: /^Outcome: (.*)\.$/m.exec(text)?.[1] };
    },
    async a2a(text, onText) {
      const message = { messageId: crypto.randomUUID(), role: 'ROLE_USER', parts: [{ text }] };
      const { body } = await fetch(`${httpUrl}/a2a/message:stream`, {
        method: 'POST',
        headers: { ...headers, 'content-type': 'application/json' },
        body: JSON.stringify({ message }),
      });
      let events = '';
      for await (const piece of body!.pipeThrough(new TextDecoderStream())) {
        if (piece.includes('artifactUpdate')) onText();
        events += piece;
      }
      const last = events.split('\n').findLast((line) => line.includes('artifactUpdate'))!;
      const { parts, metadata } = JSON.parse(last.slice('data:'.length)).artifactUpdate.artifact;
      return { text: parts[0].text, outcome: metadata.outcome };
    },
    async python(question, onText) {
      const env = {
        PYTHONPATH: fileURLToPath(new URL('../../../python', import.meta.url)),
        AMPMESH_NODE: httpUrl,
        AMPMESH_TOKEN: agentToken,
        AMPMESH_HOME: mesh.folder,
      };
      const child = spawn(python, ['-B', '-u', '-c', pythonProgram, question], {
        env,
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      let printed = '';
      for await (const piece of child.stdout.setEncoding('utf8')) {
        onText();
        printed += piece;
      }
      return { text: printed, outcome: printed.trim().split('\n').at(-1) };
    },
  } satisfies Record<string, Streamer>;
}
