/** Reads a node's HTTP side for the command line. */
import { json } from 'node:stream/consumers';
import { findCertificateError } from '../../protocol/connections/certificate-error.ts';
import { AmpError, type ErrorCode, errorTable, isCodeNamed } from '../../protocol/errors.ts';
import type { NodeAccess } from './local-nodes.ts';

const localTimeoutMs = 30_000;

/** @throws AmpError AMP-1503 when the node does not answer, AMP-1202 when it refuses the token. */
export async function readView<T>(node: NodeAccess, path: string, init: RequestInit = {}): Promise<T> {
  const response = await request(node, path, init);
  return (await response.json()) as T;
}

/** @param route as `POST /tokens` */
export function callRoute<Answer>(node: NodeAccess, route: string, body?: object): Promise<Answer> {
  const [method = '', path = ''] = route.split(' ');
  const sent =
    body === undefined ? {} : { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  return readView<Answer>(node, path, { method, ...sent });
}

/**
 * Like {@link readView}, for a node on this machine and a command that must start quickly: loading `fetch` takes as long
 * as starting Node.js. It posts `body`, if there is one. Returns `undefined` after any failure.
 */
export function readLocalView<T>(node: NodeAccess, path: string, body?: object): Promise<T | undefined> {
  // An import would load `fetch` too, for the module's WebSocket.
  const http = process.getBuiltinModule('node:http');
  const headers = { authorization: `Bearer ${node.token}`, 'content-type': 'application/json' };
  const init = {
    method: body === undefined ? 'GET' : 'POST',
    headers,
    agent: false,
    timeout: localTimeoutMs,
  };
  return new Promise((resolve) => {
    const fail = () => resolve(undefined);
    const sent = http.request(`${node.httpUrl}${path}`, init, (response) =>
      json(response).then((value) => resolve(response.statusCode === 200 ? (value as T) : undefined), fail),
    );
    sent.on('error', fail).on('timeout', () => sent.destroy());
    sent.end(JSON.stringify(body));
  });
}

export async function request(node: NodeAccess, path: string, init: RequestInit = {}): Promise<Response> {
  let response: Response;
  try {
    response = await fetch(`${node.httpUrl}${path}`, {
      ...init,
      headers: { ...init.headers, authorization: `Bearer ${node.token}` },
    });
  } catch (error) {
    throw (
      findCertificateError(error, node.httpUrl) ??
      new AmpError(
        'AMP-1503',
        `The node ${node.name} at ${node.httpUrl} does not answer.`,
        { node: node.name },
        error,
      )
    );
  }
  if (response.ok) return response;
  const refusal = readRefusal(node, response.status, await response.text());
  if (isCodeNamed(refusal.code, 'no-right')) throw describeKeyFile(node, refusal);
  if ([401, 403, 429].includes(response.status)) {
    throw new AmpError('AMP-1202', `The node ${node.name} refuses the token.`, { node: node.name });
  }
  throw refusal;
}

/** Adds the path of the operator's key to an authorization error, if the node is local. */
function describeKeyFile({ name, keyFile }: NodeAccess, refusal: AmpError): AmpError {
  const where = keyFile === undefined ? '' : ` The operator's key is ${keyFile}.`;
  return new AmpError('AMP-1212', `${refusal.what}${where}`, { node: name, keyFile });
}

/** Converts a node's HTTP error response to an `AmpError`. */
function readRefusal(node: NodeAccess, status: number, text: string): AmpError {
  const facts = { node: node.name };
  if (text.startsWith('{')) {
    const { code, error } = JSON.parse(text) as { readonly code?: string; readonly error?: unknown };
    if (code !== undefined && isErrorCode(code)) return new AmpError(code, String(error), facts);
    // The routes under `/v1` have OpenAI's shape.
    const inner = Object(error);
    if (isErrorCode(String(inner.code))) {
      return new AmpError(
        inner.code,
        String(inner.message).replace(`${inner.code} `, ''),
        facts,
        undefined,
        '',
      );
    }
  }
  return new AmpError('AMP-1503', `The node ${node.name} answers ${status}: ${text.slice(0, 300)}.`, facts);
}

function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(errorTable, code);
}
