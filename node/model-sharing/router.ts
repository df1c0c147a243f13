/**
 * Chooses the server for a call. The call asks the least loaded server for a slot. If it must wait there, it also queues at
 * the next ones, and takes the first slot that becomes free. So a slow server gets only what it can do.
 * @see Ousterhout et al. 2013, "Sparrow: distributed, low latency scheduling" (late binding)
 */
import { hash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http2';
import type { Credential } from '../../protocol/privacy/index.ts';
import type { InferenceRoute } from '../../protocol/shared-models.ts';
import { BoundedCache } from '../adapters/bounded-cache.ts';
import { type Attempt, type AttemptReply, startAttempt } from './attempt.ts';
import type { CatalogEntry } from './catalog.ts';
import { measureDemand, type RequestFields, readOpening } from './inference-request.ts';
import type { Tunnels } from './tunnel.ts';
import { readAll, toErrorBody, wireHeaders } from './wire.ts';

export interface RoutedCall {
  readonly route: InferenceRoute;
  readonly body: Buffer;
  readonly fields: RequestFields;
  readonly credential: Credential;
  readonly isBackground: boolean;
  readonly signal: AbortSignal;
  /** The servers that may get the call now. It is the only source of servers, also for failover. */
  listServers(): readonly CatalogEntry[];
}

export interface ForwardedReply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly machine?: string;
  /** It throws if the answer breaks off. */
  readonly body: AsyncIterable<Buffer> | readonly Buffer[];
}

/** What this node has seen of a server. */
interface ServerState {
  ownCalls: number;
  otherCalls: number;
  heardAtMs: number;
  restsUntilMs: number;
}

/** Where a conversation's last call ran, and how long it was. */
type Affinity = { server?: string; bytes: number; atMs: number };

const queuesMax = 8;
/** A server that has not replied for this long is not waited for alone. A waiting call looks for new servers as often. */
const recheckMs = 1_000;
const restMs = 5_000;
const loadFreshMs = 10_000;
/** Ollama unloads a model, and providers drop a cached prompt, after five minutes. */
const cacheWarmMs = 300_000;
/** A warm cache is worth the time in which a GPU reads the prompt again, at about 1,000 tokens a second. */
const [promptBytesPerMs, affinityWaitMsMax] = [4, 30_000];
const errorBytesMax = 2 ** 20;

const keyOf = ({ credential }: CatalogEntry) => credential.agent;
/** Another server may accept what this one refused. */
const isWorthMoving = (status: number) => status >= 500 || [403, 404, 408, 429].includes(status);

export function createRouter(tunnels: Tunnels) {
  const states = new BoundedCache<string, ServerState>(10_000);
  const affinities = new BoundedCache<string, Affinity>(20_000);
  const stateOf = (server: CatalogEntry) =>
    states.get(keyOf(server), () => ({ ownCalls: 0, otherCalls: 0, heardAtMs: 0, restsUntilMs: 0 }));
  const isResting = (server: CatalogEntry) => Date.now() < stateOf(server).restsUntilMs;
  const affinityOf = (...key: unknown[]) =>
    affinities.get(hash('sha256', JSON.stringify(key), 'base64'), () => ({ bytes: 0, atMs: 0 }));

  function loadOf(server: CatalogEntry): number {
    const { ownCalls, otherCalls, heardAtMs } = stateOf(server);
    return (ownCalls + (Date.now() - heardAtMs < loadFreshMs ? otherCalls : 0)) / server.slots;
  }

  /** Resolves with the first reply that is no reason to move, or else with the last failure. */
  return function forward(call: RoutedCall): Promise<ForwardedReply> {
    const { route, body, fields, credential, isBackground, signal } = call;
    const demand = measureDemand(route, body, fields);
    const opening = route === '/embeddings' ? undefined : readOpening(fields);
    const affinity = opening === undefined ? undefined : affinityOf(credential.signer, fields.model, opening);
    // Only one server has a stored response.
    const pinned = demand.isContinued ? affinityOf(fields.previous_response_id).server : undefined;
    const isWarm =
      affinity !== undefined && body.length > affinity.bytes && Date.now() - affinity.atMs < cacheWarmMs;
    const warm = isWarm ? affinity.server : undefined;
    const result = Promise.withResolvers<ForwardedReply>();
    const attempts = new Map<string, Attempt>();
    const failed = new Set<string>();
    let running: Attempt | undefined;
    let failure = toFailure(`No server of ${fields.model} is online.`);
    let timer: NodeJS.Timeout | undefined;

    function askNext(): void {
      clearTimeout(timer);
      if (running !== undefined || signal.aborted) return;
      const left = call
        .listServers()
        .filter((one) => !failed.has(keyOf(one)) && (pinned ?? keyOf(one)) === keyOf(one));
      const [server] = (left.every(isResting) ? left : left.filter((one) => !isResting(one)))
        .filter((one) => !attempts.has(keyOf(one)))
        .sort((a, b) => Number(keyOf(b) === warm) - Number(keyOf(a) === warm) || loadOf(a) - loadOf(b));
      if (server === undefined && attempts.size === 0) return result.resolve(failure);
      timer = setTimeout(askNext, recheckMs);
      if (server !== undefined && attempts.size < queuesMax) void ask(server);
    }

    async function ask(server: CatalogEntry): Promise<void> {
      const [key, state] = [keyOf(server), stateOf(server)];
      const head = {
        server: key,
        model: server.model.name,
        isHosted: server.isHosted,
        isBackground,
        credential,
        demand,
      };
      state.ownCalls += 1;
      const attempt = startAttempt(
        tunnels,
        { node: server.node, route, head },
        {
          onClose: () => void state.ownCalls--,
          onState(now, load) {
            Object.assign(state, { otherCalls: Math.max(0, load - state.ownCalls), heardAtMs: Date.now() });
            if (attempts.get(key) !== attempt) return;
            if (now === 'granted') return take(server, attempt);
            if (key !== warm) return askNext();
            clearTimeout(timer);
            timer = setTimeout(askNext, Math.min(affinityWaitMsMax, affinity!.bytes / promptBytesPerMs));
          },
        },
      );
      attempts.set(key, attempt);
      let isDown = true;
      try {
        const reply = await attempt.reply;
        isDown = reply.headers[wireHeaders.down] !== undefined;
        if (attempt === running && !isWorthMoving(reply.status))
          return result.resolve(await begin(server, reply));
        const { status, headers } = reply;
        failure = {
          status,
          headers,
          machine: server.machine,
          body: [await readAll(reply.body, errorBytesMax)],
        };
      } catch {
        if (attempts.get(key) !== attempt) return;
        isDown = true;
        failure = toFailure(
          `The machine ${server.machine}, which serves ${server.model.name}, cannot be reached.`,
        );
      }
      if (isDown) state.restsUntilMs = Date.now() + restMs;
      if (running === attempt) running = undefined;
      failed.add(key);
      withdraw(key);
      askNext();
    }

    function take(server: CatalogEntry, attempt: Attempt): void {
      // A dead server's slots free up fastest, and the call would lose its place in the other queues.
      if (isResting(server) && call.listServers().some((one) => attempts.has(keyOf(one)) && !isResting(one)))
        return withdraw(keyOf(server));
      clearTimeout(timer);
      running = attempt;
      attempt.send(body);
      for (const [key, other] of attempts) if (other !== attempt) withdraw(key);
    }

    function withdraw(key: string): void {
      const attempt = attempts.get(key);
      attempts.delete(key);
      attempt?.cancel();
    }

    /** The call stays with this server once its first bytes have arrived. */
    async function begin(server: CatalogEntry, { status, headers, body: pieces }: AttemptReply) {
      const first = await pieces.next();
      const stored =
        route === '/responses' && /"id":\s*"([^"]+)"/.exec(String(first.value?.subarray(0, 1_000)))?.[1];
      const remember = () => {
        for (const one of [affinity, stored ? affinityOf(stored) : undefined])
          Object.assign(one ?? {}, { server: keyOf(server), bytes: body.length, atMs: Date.now() });
      };
      remember();
      async function* all(): AsyncGenerator<Buffer> {
        if (!first.done) yield first.value;
        yield* pieces;
        remember();
      }
      return { status, headers, machine: server.machine, body: all() };
    }

    signal.addEventListener('abort', () => {
      clearTimeout(timer);
      for (const key of attempts.keys()) withdraw(key);
      result.reject(signal.reason);
    });
    signal.throwIfAborted();
    askNext();
    return result.promise;
  };
}

export function toFailure(
  why: string,
  status = 503,
  code: Parameters<typeof toErrorBody>[1] = 'AMP-2704',
): ForwardedReply {
  const body = [Buffer.from(JSON.stringify(toErrorBody(status, code, why)))];
  return { status, headers: { 'content-type': 'application/json' }, body };
}
