/**
 * Dials the addresses of one node side by side, each a moment after the one before, and takes the first that answers.
 * libp2p tries them one after the other, so one silent address would use up the time of all.
 * @see RFC 8305, Happy Eyeballs, section 5
 */
import type { Connection, Upgrader } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import type { Clock } from '../../../protocol/ports.ts';
import type { MeshLibp2p } from '../libp2p-node.ts';
import { addressesMax, ipOf, isRelayed } from './addresses.ts';
import { componentsOf } from './libp2p-inside.ts';

/** How long an address has to itself: the RFC's 250 ms; longer before a relay is troubled, and once it took the call. */
const headStartMs = { usual: 250, beforeRelay: 1_500, answered: 4_000 };
/** Addresses of one race, however many the neighbours tell. */
const enteredMax = 3 * addressesMax;

/** How far a dial has come, or how it failed. */
export type DialState =
  | 'silent'
  | 'refused'
  | 'no-route'
  | 'unknown-name'
  | 'no-handshake'
  | 'another-node'
  | 'unusable';

export interface RaceInit {
  readonly addresses: readonly string[];
  /** An IP address that has not taken the call by then has failed: TCP itself would knock ever more rarely. */
  readonly silentMs: number;
  readonly signal: AbortSignal;
  readonly onState: (address: string, state: DialState) => void;
}

export interface Race {
  readonly winner: Promise<Connection>;
  /** Let addresses join that became known meanwhile. Each runs once. */
  add(addresses: readonly string[]): void;
}

export function raceAddresses(libp2p: MeshLibp2p, clock: Clock, race: RaceInit): Race {
  const { promise, resolve, reject } = Promise.withResolvers<Connection>();
  const entered = new Set<string>();
  const waiting: string[] = [];
  const running = new Map<AbortController, { readonly sinceMs: number; readonly isAnswered: boolean }>();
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
    if (address === undefined)
      return running.size === 0 ? reject(new Error('no address answers')) : undefined;
    const usualMs = isRelayed(address) ? headStartMs.beforeRelay : headStartMs.usual;
    const dueAtMs = Math.max(
      ...[...running.values()].map((one) => one.sinceMs + (one.isAnswered ? headStartMs.answered : usualMs)),
    );
    if (dueAtMs > clock.nowMs()) cancelTimer = clock.setTimer(dueAtMs, plan);
    else void run(waiting.shift()!);
  }

  async function run(address: string): Promise<void> {
    const own = new AbortController();
    let state: DialState = 'silent';
    const enter = (next: DialState) => {
      state = next;
      // A neighbour will answer.
      running.set(own, { sinceMs: clock.nowMs(), isAnswered: next !== 'silent' || isViaRelay(address) });
      race.onState(address, next);
      plan();
    };
    const cancelLimit = clock.setTimer(clock.nowMs() + race.silentMs, () => {
      if (state === 'silent' && ipOf(address) !== undefined && !isRelayed(address)) own.abort();
    });
    enter('silent');
    try {
      resolve(await dialOne(libp2p, address, own.signal, () => enter('no-handshake')));
      isOver = true;
    } catch (error) {
      if (!isOver) race.onState(address, stateOf(error) ?? state);
    }
    cancelLimit();
    running.delete(own);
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

/** Through a neighbour. An address that says where its relay is may name one that is gone. */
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
  // libp2p resolves a `/dnsaddr/`, and says what is wrong with anything else.
  if (transport === undefined) return libp2p.dial(address, { signal });
  const telling: Upgrader = Object.create(upgrader);
  telling.upgradeOutbound = (socket, options) => {
    onAnswer();
    return upgrader.upgradeOutbound(socket, options);
  };
  return transport.dial(address, { signal, upgrader: telling });
}

function stateOf(error: unknown): DialState | undefined {
  const said = `${error} ${(error as NodeJS.ErrnoException | undefined)?.code}`;
  if (/ECONNREFUSED/.test(said)) return 'refused';
  if (/E(NET|HOST)UNREACH|EADDRNOTAVAIL/.test(said)) return 'no-route';
  if (/ENOTFOUND|EAI_AGAIN/.test(said)) return 'unknown-name';
  if (/UnexpectedPeer|does not match expected/.test(said)) return 'another-node';
  return /NoValidAddresses/.test(said) ? 'unusable' : undefined;
}
