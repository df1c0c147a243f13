/** Carries HTTP between simulated processes. The end of a process closes its connections. */
import type { HttpReply, HttpRequest, ServeHttp } from './http-exchange.ts';
import { createLine } from './ordered-line.ts';

export interface HttpHost {
  /** The process that serves. */
  readonly program: number;
  readonly isListening: boolean;
  readonly serve: ServeHttp;
}

export interface HttpNetworkComponents {
  nowMs(): number;
  after(delayMs: number, callback: () => void, program: number): unknown;
}

interface Exchange {
  readonly caller: number;
  readonly host: HttpHost;
  hangUp(): void;
  reset(): void;
}

/** One way, as between an agent and its node. */
const wayMs = 1;

export class HttpNetwork {
  /** By host name. */
  readonly hosts = new Map<string, HttpHost>();
  readonly #parts: HttpNetworkComponents;
  readonly #exchanges = new Set<Exchange>();

  constructor(parts: HttpNetworkComponents) {
    this.#parts = parts;
  }

  /** `reply` is called in the caller's process. Returns a function that hangs up. */
  send(caller: number, request: HttpRequest, reply: HttpReply): () => void {
    const { nowMs, after } = this.#parts;
    const host = this.hosts.get(request.url.host);
    const toCaller = createLine(nowMs, (arrive) => after(wayMs, arrive, caller));
    let hasHungUp = false;
    let onHangUp: (() => void) | undefined;

    if (!host?.isListening) {
      toCaller(() => hasHungUp || reply.fail('ECONNREFUSED'));
      return () => {
        hasHungUp = true;
      };
    }

    const pass = (action: () => void, isLast = false) => {
      if (!this.#exchanges.has(exchange)) return;
      if (isLast) this.#exchanges.delete(exchange);
      toCaller(() => hasHungUp || action());
    };
    const far: HttpReply = {
      begin: (status, headers) => pass(() => reply.begin(status, headers)),
      write: (piece) => pass(() => reply.write(piece)),
      end: () => pass(() => reply.end(), true),
      fail: (code) => pass(() => reply.fail(code), true),
    };
    const exchange: Exchange = {
      caller,
      host,
      reset: () => far.fail('ECONNRESET'),
      hangUp: () => {
        hasHungUp = true;
        if (this.#exchanges.delete(exchange)) after(wayMs, () => onHangUp?.(), host.program);
      },
    };

    const arrive = () => {
      if (this.#exchanges.has(exchange)) onHangUp = host.serve(request, far);
    };
    this.#exchanges.add(exchange);
    after(wayMs, arrive, host.program);
    return exchange.hangUp;
  }

  /** Call it when a server has stopped. */
  reset(host: HttpHost): void {
    for (const exchange of this.#exchanges) {
      if (exchange.host === host) exchange.reset();
    }
  }

  /** Call it when a process has ended. */
  hangUp(program: number): void {
    for (const exchange of this.#exchanges) {
      if (exchange.caller === program) exchange.hangUp();
    }
  }
}
