/** Calls `/sources` on the agent's node, which has the SQL engine and the masker. */
import { AmpError, type ErrorCode } from '../../protocol/errors.ts';
import { notePrivateRead } from '../private-reads.ts';
import type { Agent } from './agent-types.ts';

/** @throws AmpError with the node's reason, or a TypeError if it cannot be reached */
export async function postToSources<Result>(
  agent: Agent,
  operation: string,
  body: unknown,
  signal?: AbortSignal,
): Promise<Result> {
  notePrivateRead();
  const { url, authorization } = agent.blobs.address('');
  const response = await (agent.fetch ?? fetch)(url.replace(/\/blobs\/$/, `/sources/${operation}`), {
    method: 'POST',
    headers: { authorization, 'content-type': 'application/json' },
    body: JSON.stringify(body),
    signal: signal ?? null,
  });
  if (response.ok) return (await response.json()) as Result;

  const isJson = response.headers.get('content-type')?.includes('json');
  const { code, error } = (isJson ? await response.json() : {}) as { code?: ErrorCode; error?: string };
  if (response.status === 404 || code === undefined) {
    const todo = 'It must be started by the command or from "ampmesh/server".';
    throw new AmpError(
      'AMP-1502',
      `This node does not serve /sources (${response.status}).`,
      {},
      undefined,
      todo,
    );
  }
  throw new AmpError(code, String(error), {}, undefined, 'See docs/sources.md#query-all-machines.');
}
