/** The routes of shared models on a simulated node. The real handler gets stand-ins for Express's request and response. */
import { EventEmitter } from 'node:events';
import type { Request, Response } from 'express';
import type { ModelSharing } from '../../node/model-sharing/index.ts';
import { usageQuerySchema } from '../../protocol/models/usage-report.ts';
import { withSharedModels } from '../../server/openai/shared-models.ts';
import { accessOfToken } from '../programs/simulated-tokens.ts';
import type { HttpReply, HttpRequest, ServeHttp } from './http-exchange.ts';

export function serveModelRoutes(models: ModelSharing): ServeHttp {
  const serveOpenAi = withSharedModels(models, async (request, response) => {
    if (request.method === 'GET' && request.path === '/v1/models') {
      return void response.json({ object: 'list', data: response.locals.sharedModels });
    }
    const message = 'AMP-2201 No machine that is online shares such a model.';
    const error = { message, type: 'invalid_request_error', param: null, code: 'AMP-2201' };
    response.status(404).set({ 'x-should-retry': 'false' }).json({ error });
  });

  async function serve(request: Request, response: Response): Promise<void> {
    const { path, query } = request;
    const { access } = response.locals;

    if (path === '/shared-models') {
      response.json(await models.list(access, { wantsLoad: 'load' in query, wantsDown: 'down' in query }));
    } else if (path === '/shared-models/load') {
      response.json(await models.load(access, String(query.run)));
    } else if (path === '/shared-models/usage') {
      response.json(await models.usage(access, usageQuerySchema.parse(query)));
    } else {
      await serveOpenAi(request, response);
    }
  }

  return (request, reply) => {
    const response = new VirtualResponse(reply);
    const token = request.headers.authorization?.replace(/^Bearer /, '');
    response.locals.access = accessOfToken(token);

    serve(toExpressRequest(request), response as unknown as Response).catch((error: Error) => {
      if (response.headersSent) response.destroy();
      else response.status(500).json({ error: error.message });
    });
    return () => response.close();
  };
}

/** Without a socket it counts as read, so Express's parser leaves its body as it is. */
function toExpressRequest({ method, url, headers, body }: HttpRequest): Request {
  const path = url.pathname;
  return {
    method,
    path,
    headers,
    body,
    complete: true,
    route: { path },
    params: { name: /^\/v1\/models\/(.+)/.exec(path)?.[1] },
    query: Object.fromEntries(url.searchParams),
    get: (name: string) => headers[name.toLowerCase()],
  } as unknown as Request;
}

class VirtualResponse extends EventEmitter {
  readonly locals: Record<string, unknown> = {};
  closed = false;
  headersSent = false;
  readonly #reply: HttpReply;
  readonly #headers: Record<string, string> = {};
  #status = 200;

  constructor(reply: HttpReply) {
    super();
    this.#reply = reply;
  }

  status(status: number): this {
    this.#status = status;
    return this;
  }

  set(headers: Readonly<Record<string, unknown>>): this {
    for (const [name, value] of Object.entries(headers)) this.setHeader(name, value);
    return this;
  }

  setHeader(name: string, value: unknown): void {
    this.#headers[name.toLowerCase()] = String(value);
  }

  getHeader(name: string): string | undefined {
    return this.#headers[name.toLowerCase()];
  }

  json(value: unknown): void {
    this.set({ 'content-type': 'application/json' }).end(JSON.stringify(value));
  }

  write(piece: string | Uint8Array): boolean {
    if (!this.headersSent) this.#reply.begin(this.#status, this.#headers);
    this.headersSent = true;
    if (piece.length > 0) this.#reply.write(piece);
    return true;
  }

  end(piece = ''): void {
    this.write(piece);
    this.#reply.end();
    this.close();
  }

  destroy(): void {
    this.#reply.fail('ECONNRESET');
    this.close();
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    queueMicrotask(() => this.emit('close'));
  }
}
