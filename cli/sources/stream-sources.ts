/** Lets a node on this machine ask the sources, because loading the client takes longer than most queries. */
import type { IncomingMessage } from 'node:http';
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { SourceEvent, Sources } from '../../protocol/sources/index.ts';

const streamType = 'application/x-ndjson';
/** A node that is stopped accepts a connection, and never answers. */
const headersMs = 15_000;

/**
 * `onEvent` gets the events before the result. Returns `undefined` if the node refuses or is lost: an agent of the
 * command's own then gets the precise error, or another node.
 * @throws AmpError that the operation has thrown
 */
export async function streamSources(
  node: NodeAccess,
  operation: keyof Sources,
  request: object,
  onEvent: (event: SourceEvent) => void,
): Promise<object | undefined> {
  const response = await post(node, `/sources/${operation}`, request);
  if (response === undefined) return undefined;

  const rows: unknown[] = [];
  for await (const line of readLines(response)) {
    const event: SourceEvent = JSON.parse(line);
    if (event.type === 'result') return 'rows' in event.result ? { ...event.result, rows } : event.result;
    if (event.type === 'error') {
      const { code, error, facts, advice } = event;
      throw code === undefined ? new Error(error) : new AmpError(code, error, facts, undefined, advice);
    }
    if (event.type === 'rows') rows.push(...event.rows);
    else onEvent(event);
  }
  return undefined;
}

function post(
  { httpUrl, token }: NodeAccess,
  path: string,
  body: object,
): Promise<IncomingMessage | undefined> {
  // An import would load `fetch` too, for the module's WebSocket.
  const http = process.getBuiltinModule('node:http');
  const headers = { authorization: `Bearer ${token}`, accept: streamType };
  const sent = http.request(httpUrl + path, { method: 'POST', headers, agent: false, timeout: headersMs });

  return new Promise((resolve) => {
    sent.on('error', () => resolve(undefined)).on('timeout', () => sent.destroy());
    sent.on('response', (response) => {
      sent.setTimeout(0);
      if (response.statusCode !== 200) response.destroy();
      resolve(response.destroyed ? undefined : response);
    });
    sent.end(JSON.stringify(body));
  });
}

/** A lost connection ends the lines, without the unfinished one. */
async function* readLines(response: IncomingMessage): AsyncGenerator<string> {
  let pending = '';
  try {
    for await (const chunk of response.setEncoding('utf8')) {
      const lines: string[] = chunk.split('\n');
      lines[0] = pending + lines[0];
      pending = lines.pop()!;
      yield* lines;
    }
  } catch {
    return;
  }
  if (pending !== '') yield pending;
}
