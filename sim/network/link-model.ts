/**
 * Models the delay and loss of packets between peers.
 *
 * A link's base latency is a hash of its two ends. So links need no memory, and the latency does not depend on the
 * order of messages. Jitter and loss are drawn per packet.
 */
import { normalQuantile } from '../../analysis/distributions.ts';
import { hashPair, type RandomStream } from '../clock/random.ts';
import { ticksPerMs } from '../clock/ticks.ts';
import type { PeerPlaces } from './places.ts';

/** The delay value that marks a lost packet. */
export const lost = -1;

export interface LinkModel {
  /** Ticks until a packet of `bytes` sent now arrives, at least 1, or {@link lost}. */
  delayTicks(from: number, to: number, bytes: number, nowTick: number): number;
  /** The latency of a link in one direction, without jitter and queues, in ms. */
  baseMs?(from: number, to: number): number;
}

/** Base latency of a link, in ms, one way. */
export type Latency =
  | { readonly kind: 'constant'; readonly ms: number }
  | { readonly kind: 'uniform'; readonly minMs: number; readonly maxMs: number }
  | {
      readonly kind: 'normal';
      readonly meanMs: number;
      readonly deviationMs: number;
      readonly minMs?: number;
    }
  /** `sigma` is the standard deviation of the logarithm of the latency. */
  | { readonly kind: 'lognormal'; readonly medianMs: number; readonly sigma: number }
  /** Heavy tail: P(X > x) = (minMs / x)^shape. */
  | { readonly kind: 'pareto'; readonly minMs: number; readonly shape: number; readonly maxMs?: number }
  /** `ms[a][b]` between the regions of the two peers. */
  | { readonly kind: 'regions'; readonly ms: readonly (readonly number[])[] }
  /** Great-circle distance over the speed of light in fibre, plus a fixed cost of both access lines. */
  | { readonly kind: 'geographic'; readonly accessMs: number };

export interface LinkSettings {
  readonly latency: Latency;
  /**
   * Each packet is delayed by a uniformly random share of the base latency, up to this value. Jitter models queueing,
   * so it never makes a packet early. Default 0.
   */
  readonly jitterShare?: number;
  /** The share of packets that are lost, 0 to 1. Default 0. */
  readonly lossShare?: number;
  /** Each peer's upload bandwidth. Packets queue behind each other. Default: unlimited. */
  readonly uplinkBytesPerSecond?: number;
}

/** Effective one-way signal speed in fibre, allowing for indirect cable routes. */
const fibreKmPerMs = 100;
/** The size of the lookup table that maps a link's hash to a latency. */
const quantileCount = 4096;

/**
 * @param places needed by `regions` and `geographic` latencies.
 * @throws RangeError when the latency needs places and there are none.
 */
export function createLinkModel(
  settings: LinkSettings,
  random: RandomStream,
  peerCount: number,
  places?: PeerPlaces,
): LinkModel {
  const base = createBaseLatency(settings.latency, random.uint32() | 0, places);
  const jitterTicks = (settings.jitterShare ?? 0) * ticksPerMs;
  const loss = settings.lossShare ?? 0;
  const jitterRandom = random.split('jitter');
  const lossRandom = random.split('loss');
  const uplink = createUplink(settings.uplinkBytesPerSecond, peerCount);
  return {
    baseMs: base,
    delayTicks(from, to, bytes, nowTick) {
      if (loss > 0 && lossRandom.unit() < loss) return lost;
      const baseMs = base(from, to);
      let ticks = baseMs * ticksPerMs;
      if (jitterTicks > 0) ticks += baseMs * jitterTicks * jitterRandom.unit();
      if (uplink !== undefined) ticks += uplink(from, bytes, nowTick);
      return ticks < 1 ? 1 : Math.round(ticks);
    },
  };
}

type BaseLatency = (from: number, to: number) => number;

function createBaseLatency(latency: Latency, seed: number, places: PeerPlaces | undefined): BaseLatency {
  const hash = (from: number, to: number) =>
    from < to ? hashPair(seed, from, to) : hashPair(seed, to, from);
  switch (latency.kind) {
    case 'constant':
      return () => latency.ms;
    case 'uniform': {
      const scale = (latency.maxMs - latency.minMs) * 2 ** -32;
      return (from, to) => latency.minMs + hash(from, to) * scale;
    }
    case 'normal':
    case 'lognormal':
    case 'pareto': {
      const table = tabulate(latency);
      return (from, to) => table[hash(from, to) >>> 20]!;
    }
    case 'regions': {
      const { regions } = requirePlaces(places, latency.kind);
      const size = latency.ms.length;
      const flat = Float64Array.from(latency.ms.flat());
      return (from, to) => flat[regions[from]! * size + regions[to]!]!;
    }
    case 'geographic': {
      const at = requirePlaces(places, latency.kind);
      return (from, to) => latency.accessMs + at.distanceKm(from, to) / fibreKmPerMs;
    }
  }
}

function requirePlaces(places: PeerPlaces | undefined, kind: string): PeerPlaces {
  if (places === undefined) throw new RangeError(`${kind} latency needs the peers' places`);
  return places;
}

/** Creates a function that returns a packet's queueing delay at the sender, in ticks. */
function createUplink(
  bytesPerSecond: number | undefined,
  peerCount: number,
): ((from: number, bytes: number, nowTick: number) => number) | undefined {
  if (bytesPerSecond === undefined) return undefined;
  const freeAt = new Float64Array(peerCount);
  const ticksPerByte = (1000 * ticksPerMs) / bytesPerSecond;
  return (from, bytes, nowTick) => {
    const start = Math.max(freeAt[from]!, nowTick);
    freeAt[from] = start + bytes * ticksPerByte;
    return freeAt[from]! - nowTick;
  };
}

type Tabulated = Extract<Latency, { kind: 'normal' | 'lognormal' | 'pareto' }>;

/** Tabulates a latency distribution at evenly spaced quantiles. */
function tabulate(latency: Tabulated): Float64Array {
  const table = new Float64Array(quantileCount);
  for (let i = 0; i < quantileCount; i++) {
    table[i] = Math.max(0.1, quantile(latency, (i + 0.5) / quantileCount));
  }
  return table;
}

function quantile(latency: Tabulated, share: number): number {
  switch (latency.kind) {
    case 'normal':
      return Math.max(latency.minMs ?? 0.1, latency.meanMs + latency.deviationMs * normalQuantile(share));
    case 'lognormal':
      return latency.medianMs * Math.exp(latency.sigma * normalQuantile(share));
    case 'pareto':
      return Math.min(latency.maxMs ?? 60_000, latency.minMs / (1 - share) ** (1 / latency.shape));
  }
}
