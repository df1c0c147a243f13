/**
 * Dials the addresses of one node side by side, each a moment after the one before, and takes the first that answers.
 * libp2p tries them one after the other, so one silent address would use up the time of all.
 * @see RFC 8305, Happy Eyeballs, section 5
 */
import type { Connection, Upgrader } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import type { Clock } from '../../../protocol/ports.ts';
import type { MeshLibp2p } from '../libp2p-node.ts';
import { isRelayed } from './addresses.ts';
import { componentsOf } from './libp2p-inside.ts';

/** How long an address has to itself: the RFC's 250 ms; longer before a relay is troubled, and once it took the call. */
const headStartMs = { usual: 250, beforeRelay: 1_500, answered: 4_000 };

/** How far a dial has come, or how it failed. */
export type DialState =
  | 'silent'
  | 'refused'
  | 'no-route'
  | 'unknown-name'
  | 'no-handshake'
  | 'another-node'
  | 'unusable';

export interface Race {
  readonly addresses: readonly string[];
  readonly signal: AbortSignal;
  readonly onState: (address: string, state: DialState) => void;
}

export function raceAddresses(libp2p: MeshLibp2p, clock: Clock, race: Race): Promise<Connection> {
  const { promise, resolve, reject } = Promise.withResolvers<Connection>();
  const waiting = [...race.addresses];
  const running = new Set<AbortController>();
  let cancelTimer: (() => void) | undefined;
  let isOver = false;

  function nextIn(waitMs: number): void {
    cancelTimer?.();
    if (!isOver && waiting.length > 0)
      cancelTimer = clock.setTimer(clock.nowMs() + waitMs, () => void next());
  }

  async function next(): Promise<void> {
    const address = waiting.shift();
    if (isOver) return;
    if (address === undefined)
      return running.size === 0 ? reject(new Error('no address answers')) : undefined;
    const own = new AbortController();
    let state: DialState = 'silent';
    running.add(own);
    race.onState(address, state);
    nextIn(isRelayed(waiting[0] ?? '') ? headStartMs.beforeRelay : headStartMs.usual);
    try {
      const connection = await dialOne(libp2p, address, own.signal, () => {
        state = 'no-handshake';
        race.onState(address, state);
        nextIn(headStartMs.answered);
      });
      running.delete(own);
      resolve(connection);
    } catch (error) {
      running.delete(own);
      if (isOver) return;
      race.onState(address, stateOf(error) ?? state);
      if (running.size === 0 || !isRelayed(waiting[0] ?? '') || isRelayed(address)) void next();
    }
  }

  const giveUp = () => reject(race.signal.reason);
  race.signal.addEventListener('abort', giveUp);
  if (race.signal.aborted) giveUp();
  else void next();
  return promise.finally(() => {
    isOver = true;
    cancelTimer?.();
    race.signal.removeEventListener('abort', giveUp);
    for (const loser of running) loser.abort();
  });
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
