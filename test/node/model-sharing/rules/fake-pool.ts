/** The real router, with serving nodes that a test answers by hand. Each server has a node of its own name. */
import { EventEmitter } from 'node:events';
import { text } from 'node:stream/consumers';
import type { CallHealth } from '../../../../node/model-sharing/call-health.ts';
import type { Caller } from '../../../../node/model-sharing/callers.ts';
import type { CatalogEntry } from '../../../../node/model-sharing/catalog.ts';
import { loadedPath, type ServerMemory } from '../../../../node/model-sharing/loaded-models.ts';
import { createRouter, type RoutedCall } from '../../../../node/model-sharing/router.ts';
import type { Tunnels } from '../../../../node/model-sharing/tunnel.ts';
import { type CallHead, decodeHead, wireHeaders } from '../../../../node/model-sharing/wire.ts';
import { observe, pass } from '../../../harness/fake-time.ts';
import { partial } from '../../../harness/partial.ts';
import { toAnswer, toChat } from './requests.ts';

export type CallInit = Partial<Omit<RoutedCall, 'caller'>> & {
  readonly caller?: Partial<Caller> | undefined;
};

export const toServer = (name: string, more: object = {}) =>
  partial<CatalogEntry>({
    credential: { agent: name },
    node: name,
    machine: name,
    model: { name: 'm' },
    slots: 1,
    isHosted: false,
    ...more,
  });

/** One call's HTTP/2 stream to a serving node. */
class FakeStream extends EventEmitter {
  readonly head: CallHead;
  prompt: Buffer | undefined;
  isOpen = true;
  #pieces: readonly (string | Promise<string>)[] = [];

  constructor(head: CallHead) {
    super();
    this.head = head;
  }

  /** `load` counts this call too. */
  queue = (load = 2) => this.#tell(102, load);
  grant = (load = 1, slots?: number) => this.#tell(100, load, slots);

  /** Grants a slot, and then replies. */
  async answer(status = 200, headers: object = {}, body: object = toAnswer('Hi')): Promise<void> {
    if (this.prompt === undefined) await this.grant();
    await this.reply(status, headers, [JSON.stringify(body)]);
  }

  async reply(
    status: number,
    headers: object = {},
    pieces: (string | Promise<string>)[] = [],
  ): Promise<void> {
    this.#pieces = pieces;
    this.emit('response', { ':status': status, ...headers });
    this.emit('trailers', { [wireHeaders.end]: 'complete' });
    await this.drop();
  }

  async drop(): Promise<void> {
    this.close();
    this.emit('close');
    await pass();
  }

  end(prompt: Buffer): void {
    this.prompt = prompt;
  }

  close(): void {
    this.isOpen = false;
  }

  resume = () => this;

  async *[Symbol.asyncIterator]() {
    for (const piece of this.#pieces) yield Buffer.from(await piece);
  }

  async #tell(status: number, load: number, slots?: number): Promise<void> {
    this.emit('headers', { ':status': status, [wireHeaders.load]: load, [wireHeaders.slots]: slots });
    await pass();
  }
}

export class FakePool {
  servers: readonly CatalogEntry[];
  readonly streams: FakeStream[] = [];
  /** By server: what an Ollama server has loaded. */
  readonly memories: Record<string, ServerMemory> = {};
  /** By server: why the node's record of health avoids it. */
  readonly reasons: Record<string, string> = {};
  /** The calls in that record. */
  readonly tracked: { server: string; promisedMs: number | undefined; end?: string }[] = [];
  readonly #forward: ReturnType<typeof createRouter>;

  constructor(...servers: (string | CatalogEntry)[]) {
    this.servers = servers.map((server) => (typeof server === 'string' ? toServer(server) : server));

    const connect = async () => ({ request: this.#request.bind(this) });
    const health = partial<CallHealth>({
      reasonOf: (_kind: string, server: string) => this.reasons[server],
      begin: (_kind: string, server: string, promisedMs?: number) => {
        const work: (typeof this.tracked)[number] = { server, promisedMs };
        this.tracked.push(work);
        return (end: string) => (work.end ??= end);
      },
    });
    this.#forward = createRouter(partial<Tunnels>({ connect }), health);
  }

  /** The servers at which a call waits or runs, as one text. */
  get open(): string {
    return this.streams.flatMap(({ isOpen, head }) => (isOpen ? head.server : [])).join('');
  }

  /** All servers that have been asked, in order. */
  get asked(): string {
    return this.streams.map(({ head }) => head.server).join('');
  }

  /** The latest stream to this server, or to any. */
  at(server?: string): FakeStream {
    return this.streams.findLast(({ head }) => head.server === (server ?? head.server))!;
  }

  /** Starts a call. Its reply is read at once, and the call's signal aborts after that. */
  async send({ caller, ...call }: CallInit = {}) {
    const stop = new AbortController();
    const replied = this.#forward({
      model: 'm',
      request: toChat(['Hello']),
      credential: partial(credential),
      listServers: () => this.servers,
      caller: partial({ isBackground: false, signal: stop.signal, ...caller }),
      ...call,
    });
    const whole = replied.then(async (reply) => ({ ...reply, text: await text(toStream(reply.body)) }));
    const outcome = Object.assign(observe(whole), { start: observe(replied), stop });
    void whole.then(
      () => stop.abort(),
      () => undefined,
    );

    await pass();
    return outcome;
  }

  /** Makes a whole call that only this server may get. */
  async serveAt(server: string, init: CallInit = {}, body?: object): Promise<void> {
    const own = this.servers.filter(({ node }) => node === server);
    await this.send({ ...init, listServers: () => own });
    await this.at(server).answer(200, {}, body);
    this.streams.length = 0;
  }

  /** Leaves a call running at this server. */
  async occupy(server: string): Promise<void> {
    const own = this.servers.filter(({ node }) => node === server);
    await this.send({ listServers: () => own });
    await this.at(server).grant();
    this.streams.length = 0;
  }

  #request(headers: Record<string, string>) {
    if (headers[':path'] === loadedPath) return [Buffer.from(JSON.stringify(this.memories))];

    this.streams.push(new FakeStream(decodeHead(headers)!));
    return this.streams.at(-1);
  }
}

const did = 'did:key:z6MksXbwUyuZvm7ehnHpTQjddH66AmrCzmMNPDnwvoGyFz1z';
export const credential = {
  record: 'credential',
  mesh: 'test',
  agent: did,
  signer: did,
  expiresAt: 1,
  sig: 's'.repeat(86),
};

async function* toStream(body: AsyncIterable<Buffer> | readonly Buffer[]) {
  yield* body;
}
