/** A fake coding agent. It implements the Agent Client Protocol and follows keywords in its task. */
import { execSync } from 'node:child_process';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import * as acp from '@agentclientprotocol/sdk';

acp
  .agent()
  .onNotification('session/cancel', () =>
    writeFileSync(join(homedir(), 'session-cancelled'), String(process.pid)),
  )
  .onRequest('initialize', () => ({ protocolVersion: acp.PROTOCOL_VERSION }))
  .onRequest('session/new', () => ({ sessionId: 'only' }))
  .onRequest('session/prompt', async ({ params: { sessionId, prompt }, client }) => {
    const text = prompt.map((block) => (block.type === 'text' ? block.text : '')).join('');
    if (text.includes('too hard for the coder')) return { stopReason: 'refusal' };
    const say = (words: string) =>
      client.notify('session/update', {
        sessionId,
        update: { sessionUpdate: 'agent_message_chunk', content: { type: 'text', text: words } },
      });
    if (text.includes('use a wrong key')) {
      throw acp.RequestError.internalError({ details: '401 Incorrect API key' });
    }
    for (let call = 0; call < Number(/use (\d+) calls/.exec(text)?.[1] ?? 0); call++) {
      await client.notify('session/update', {
        sessionId,
        update: { sessionUpdate: 'usage_update', used: 1_000 + call, size: 8_000 },
      });
    }
    if (text.includes('with Git LFS')) execSync('git lfs install --local && git lfs track big.txt');
    const written = [...text.matchAll(/write (\w+\.txt)/g)].at(-1)?.[1];
    if (written !== undefined) {
      writeFileSync(written, readdirSync('.').join('\n'));
    } else if (text.includes('ask about the currency')) {
      await say('Which currency do you mean? I changed nothing.');
    }
    if (written !== undefined || text.includes('ask about the currency')) return { stopReason: 'end_turn' };
    for (const [title = '', file] of text.matchAll(/delete (\w+\.txt)/g)) {
      const kinds = ['allow_always', 'allow_once', 'reject_once'] as const;
      const options = kinds.map((kind) => ({ kind, name: kind, optionId: kind }));
      const toolCall = { toolCallId: title, title };
      const { outcome } = await client.request<acp.RequestPermissionResponse>('session/request_permission', {
        sessionId,
        toolCall,
        options,
      });
      if (outcome.outcome === 'selected' && outcome.optionId === 'allow_once') rmSync(file!);
    }
    writeFileSync('prompt.md', text);
    await say('I wrote prompt.md.');
    return { stopReason: 'end_turn' };
  })
  .connect(
    acp.ndJsonStream(
      Writable.toWeb(process.stdout),
      Readable.toWeb(process.stdin) as ReadableStream<Uint8Array>,
    ),
  );
