/**
 * Dials a node's addresses concurrently with staggered starts, and uses the first that connects. libp2p tries them
 * sequentially, so one unresponsive address would use up the whole timeout.
 * @see RFC 8305, Happy Eyeballs, section 5
 */
import type { Connection, Upgrader } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import type { Clock } from '../../../protocol/ports.ts';
import type { MeshLibp2p } from '../libp2p-node.ts';
import { componentsOf } from '../libp2p-patches/libp2p-inside.ts';
import { addressesMax, ipOf, isRelayed } from './addresses.ts';

/**
 * Delay before the next address starts: the RFC's 250 ms, or longer before using a relay or once an address has
 * answered. A handshake between two slow lines takes over 5 s, and a second one through a relay would only compete with it.
 */
const headStartMs = { usual: 250, beforeRelay: 1_500, answered: 4_000, handshakeBeforeRelay: 10_000 };
/** Maximum number of addresses in one race, however many the neighbours report. */
const enteredMax = 3 * addressesMax;

/** The progress of a dial, or the reason that it failed. */
export type DialState =
  'silent' | 'refused' | 'no-route' | 'unknown-name' | 'no-handshake' | 'another-node' | 'unusable';

export interface RaceInit {
  readonly addresses: readonly string[];
  /** Connect timeout for an IP address. Without it, TCP would keep retrying at ever longer intervals. */
  readonly silentMs: number;
  readonly signal: AbortSignal;
  readonly onState: (address: string, state: DialState) => void;
}

export interface Race {
  readonly winner: Promise<Connection>;
  /** Adds newly learned addresses to the running race. Each address is tried once. */
  add(addresses: readonly string[]): void;
}

export function raceAddresses(libp2p: MeshLibp2p, clock: Clock, race: RaceInit): Race {
  const { promise, resolve, reject } = Promise.withResolvers<Connection>();
  const entered = new Set<string>();
  const waiting: string[] = [];
  const running = new Map<
    AbortController,
    { readonly sinceMs: number; readonly isAnswered: boolean; readonly state: DialState }
  >();
  let cancelTimer: (() => void) | undefined;
  let isOver = false;

  function add(addresses: readonly string[]): void {
    for (const address of addresses) {
      if (!entered.has(address) && entered.size < enteredMax) waiting.push(address);
      entered.add(address);
    }
    waiting.sort((a, b) => rankOf(a) - rankOf(b));
    plan();
  }

  /** Start the next address once all that run have had their head start. */
  function plan(): void {
    cancelTimer?.();
    const [address] = waiting;
    if (isOver) return;
    if (address === undefined) {
      return running.size === 0 ? reject(new Error('no address answers')) : undefined;
    }
    const usualMs = isRelayed(address) ? headStartMs.beforeRelay : headStartMs.usual;
    const dueAtMs = Math.max(
      ...[...running.values()].map(({ sinceMs, isAnswered, state }) =>
        state === 'no-handshake' && isRelayed(address)
          ? sinceMs + headStartMs.handshakeBeforeRelay
          : sinceMs + (isAnswered ? headStartMs.answered : usualMs),
      ),
    );
    if (dueAtMs > clock.nowMs()) cancelTimer = clock.setTimer(dueAtMs, plan);
    else void run(waiting.shift()!);
  }

  async function run(address: string): Promise<void> {
    const dialController = new AbortController();
    let state: DialState = 'silent';
    const enter = (next: DialState) => {
      state = next;
      // A dial through a connected neighbour counts as answered.
      running.set(dialController, {
        sinceMs: clock.nowMs(),
        isAnswered: next !== 'silent' || isViaRelay(address),
        state,
      });
      race.onState(address, next);
      plan();
    };
    const cancelLimit = clock.setTimer(clock.nowMs() + race.silentMs, () => {
      if (state === 'silent' && ipOf(address) !== undefined && !isRelayed(address)) dialController.abort();
    });
    enter('silent');
    try {
      resolve(await dialOne(libp2p, address, dialController.signal, () => enter('no-handshake')));
      isOver = true;
    } catch (error) {
      if (!isOver) race.onState(address, stateOf(error) ?? state);
    }
    cancelLimit();
    running.delete(dialController);
    plan();
  }

  const giveUp = () => reject(race.signal.reason);
  race.signal.addEventListener('abort', giveUp);
  if (race.signal.aborted) giveUp();
  else add(race.addresses);
  const winner = promise.finally(() => {
    isOver = true;
    cancelTimer?.();
    race.signal.removeEventListener('abort', giveUp);
    for (const loser of running.keys()) loser.abort();
  });
  return { winner, add };
}

/**
 * True for a circuit address through a connected neighbour. An address with a full relay address may name a dead
 * relay.
 */
function isViaRelay(address: string): boolean {
  return address.startsWith('/p2p/');
}

function rankOf(address: string): number {
  return isViaRelay(address) ? 1 : 2 * Number(isRelayed(address));
}

async function dialOne(
  libp2p: MeshLibp2p,
  text: string,
  signal: AbortSignal,
  onAnswer: () => void,
): Promise<Connection> {
  const address = multiaddr(text);
  const { transportManager, upgrader } = componentsOf(libp2p);
  const transport = transportManager.dialTransportForMultiaddr(address);
  // libp2p resolves a `/dnsaddr/`, and reports a suitable error for any other address.
  if (transport === undefined) return libp2p.dial(address, { signal });
  const telling: Upgrader = Object.create(upgrader);
  telling.upgradeOutbound = (socket, options) => {
    onAnswer();
    return upgrader.upgradeOutbound(socket, options);
  };
  // The relay's transport ignores the given upgrader, but reports the same step.
  const onProgress = ({ type }: { readonly type: string }) => {
    if (isViaRelay(text) && type === 'upgrader:encrypt-outbound-connection') onAnswer();
  };
  return transport.dial(address, { signal, upgrader: telling, onProgress });
}

function stateOf(error: unknown): DialState | undefined {
  const said = `${error} ${(error as NodeJS.ErrnoException | undefined)?.code}`;
  if (/ECONNREFUSED/.test(said)) return 'refused';
  if (/E(NET|HOST)UNREACH|EADDRNOTAVAIL/.test(said)) return 'no-route';
  if (/ENOTFOUND|EAI_AGAIN/.test(said)) return 'unknown-name';
  if (/UnexpectedPeer|does not match expected/.test(said)) return 'another-node';
  return /NoValidAddresses/.test(said) ? 'unusable' : undefined;
}
