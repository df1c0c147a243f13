/** `POST /mcp`: Streamable HTTP. The token and the name in the URL identify the assistant. A session has only a label. */
import { hash, randomUUID } from 'node:crypto';
import { toNodeHandler } from '@modelcontextprotocol/node';
import { createMcpHandler, type RequestId } from '@modelcontextprotocol/server';
import type { IntegrationHandler } from '../../node/http/integrations.ts';
import { AmpError } from '../../protocol/errors.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { accessOfCall, type Callers } from '../callers/callers.ts';
import { type Assistant, openAssistant } from './assistant.ts';
import { sessionPrefix } from './connection-label.ts';
import { createAssistantServer } from './server.ts';

const sessionHeader = 'mcp-session-id';

export function openMcpIntegration(callers: Callers): IntegrationHandler {
  const assistantOf = callers.keep('mcp', openAssistant);
  const running = new Set<{ assistant: Assistant; id: RequestId; cancel(): Promise<void> }>();
  return async (request, response) => {
    const assistant = await assistantOf(response, readName(request.query.name));
    assistant.declaration.isHosted = request.query.model !== 'local';
    const session = request.get(sessionHeader);
    const label = assistant.openLabel(
      readName(request.query.conversation) ?? (session && `${sessionPrefix}${hash('sha256', session)}`),
    );
    const handler = createMcpHandler(({ era }) => {
      const server = createAssistantServer({
        assistant,
        access: accessOfCall(response),
        label,
        onCall(id) {
          if (era !== 'legacy' || response.closed) return;
          const call = { assistant, id, cancel: () => server.close() };
          running.add(call);
          response.once('close', () => running.delete(call));
        },
      });
      // Before revision 2026-07-28, a cancellation is a request of its own, which another server instance gets.
      server.server.setNotificationHandler('notifications/cancelled', async ({ params }) => {
        const calls = [...running].filter(
          (call) => call.assistant === assistant && call.id === params.requestId,
        );
        // Two clients with the same token and name may use the same id.
        if (calls.length === 1) await calls[0]!.cancel();
      });
      return server;
    });
    await toNodeHandler({
      async fetch(sent, options) {
        if (await isInitialize(sent)) response.setHeader(sessionHeader, randomUUID());
        return handler.fetch(sent, options);
      },
    })(request, response);
  };
}

/** A client that got an id with any later reply would lose its label. The handler reports invalid JSON. */
async function isInitialize(sent: Request): Promise<boolean> {
  return (
    fieldsOf(
      await sent
        .clone()
        .json()
        .catch(() => undefined),
    ).method === 'initialize'
  );
}

function readName(name: unknown): string | undefined {
  if (name === undefined || (typeof name === 'string' && /^[\p{L}\p{N}@._-]{1,64}$/u.test(name))) return name;
  throw new AmpError('AMP-1502', 'A name has up to 64 alphanumeric characters, "@", ".", "_" and "-".');
}
