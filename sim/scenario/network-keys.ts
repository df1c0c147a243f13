/**
 * The scenario keys that all network models share (links, faults and churn), and their conversion to model settings.
 */
import type { RandomStream } from '../clock/random.ts';
import type { ChurnSettings } from '../network/churn.ts';
import { evenIslands, type FaultRule } from '../network/faults.ts';
import type { LinkSettings } from '../network/link-model.ts';
import { type Field, integer, number, optional, required, type Shape, share } from './shape.ts';

const latency: Shape = {
  type: 'cases',
  cases: {
    constant: { ms: required(number(0, 60_000)) },
    uniform: { minMs: required(number(0, 60_000)), maxMs: required(number(0, 60_000)) },
    normal: { meanMs: required(number(0)), deviationMs: required(number(0)), minMs: optional(number(0)) },
    lognormal: { medianMs: required(number(0)), sigma: required(number(0, 5)) },
    pareto: { minMs: required(number(0)), shape: required(number(0.1)), maxMs: optional(number(0)) },
    regions: { ms: required({ type: 'list', of: { type: 'list', of: number(0) } }) },
    geographic: { accessMs: required(number(0)) },
  },
};

export const networkField: Field = {
  shape: {
    type: 'map',
    keys: {
      latency: optional(latency),
      jitterShare: optional(share),
      lossShare: optional(share),
      uplinkBytesPerSecond: optional(number(1)),
    },
  },
  defaults: { latency: { kind: 'uniform', minMs: 10, maxMs: 150 } },
  note: 'the links between peers (default: 10 to 150 ms, no loss); lost packets are sent again',
};

export const faultTimes = { fromMs: optional(number(0)), untilMs: optional(number(0)) };

export const packetFaultCases = {
  drop: { share: required(share), peerShare: optional(share), ...faultTimes },
  duplicate: { share: required(share), ...faultTimes },
  reorder: { share: required(share), delayMsMax: required(number(0)), ...faultTimes },
  slow: { peerShare: required(share), delayMs: required(number(0)), ...faultTimes },
  silent: { peerShare: required(share), ...faultTimes },
  islands: { count: required(integer(2, 1000)), ...faultTimes },
  'one-way': { peerShare: required(share), ...faultTimes },
  rotating: { count: required(integer(2, 1000)), everyMs: required(number(1)), ...faultTimes },
};

export const faultsField: Field = {
  shape: {
    type: 'list',
    of: {
      type: 'cases',
      cases: packetFaultCases,
    },
  },
  note: 'the network faults to inject, each with an optional start and end time; the seed determines the affected peers',
};

const lengths: Shape = {
  type: 'cases',
  cases: {
    constant: { ms: required(number(1)) },
    exponential: { meanMs: required(number(1)) },
    weibull: { scaleMs: required(number(1)), shape: required(number(0.1)) },
    pareto: { minMs: required(number(1)), shape: required(number(0.1)) },
    lognormal: { medianMs: required(number(1)), sigma: required(number(0, 5)) },
  },
};

export const churnField: Field = {
  shape: {
    type: 'map',
    keys: { share: required(share), session: required(lengths), absence: required(lengths) },
  },
  note: 'peers that leave and return repeatedly',
};

/** A fault as written in the scenario file, with a share of peers or a count of islands. */
export type FaultEntry = {
  readonly kind: string;
  readonly fromMs?: number;
  readonly untilMs?: number;
  readonly [key: string]: unknown;
};

/** Converts fault entries to rules by drawing the affected peers. */
export function toFaultRules(
  entries: readonly FaultEntry[],
  peerCount: number,
  random: RandomStream,
): readonly FaultRule[] {
  return entries.map((entry, index) => toFaultRule(entry, peerCount, random.split(index)));
}

function toFaultRule(entry: FaultEntry, peerCount: number, random: RandomStream): FaultRule {
  const { count, peerShare, ...rest } = entry as FaultEntry & { count?: number; peerShare?: number };
  const all = Array.from({ length: peerCount }, (_, peer) => peer);
  const chosen = random.shuffle([...all]).slice(0, Math.round((peerShare ?? 0) * peerCount));
  switch (entry.kind) {
    case 'islands':
      return { ...rest, kind: 'islands', islands: evenIslands(peerCount, count!) };
    case 'rotating':
      return { ...rest, islandCount: count! } as FaultRule;
    case 'one-way': {
      const senders = new Set(chosen);
      return { ...rest, kind: 'one-way', from: chosen, to: all.filter((peer) => !senders.has(peer)) };
    }
    default:
      return { ...rest, ...(peerShare === undefined ? {} : { peers: chosen }) } as FaultRule;
  }
}

/** Rejects faults and latencies that match the schema but contradict themselves. */
export function checkFaults(
  settings: Readonly<Record<string, unknown>>,
  fail: (key: string, what: string, suggestion: string) => never,
): void {
  const faults = (settings.faults ?? []) as readonly FaultEntry[];
  for (const fault of faults) {
    if (fault.untilMs !== undefined && fault.untilMs <= (fault.fromMs ?? 0)) {
      fail(
        'faults',
        `a ${fault.kind} fault ends at ${fault.untilMs} ms, before it begins`,
        'Write a later `untilMs`.',
      );
    }
  }
  const { latency: chosen } = (settings.network ?? {}) as Partial<LinkSettings>;
  if (chosen?.kind === 'uniform' && chosen.maxMs < chosen.minMs) {
    fail(
      'network',
      `the latency range ${chosen.minMs} to ${chosen.maxMs} ms is empty`,
      'Write a `maxMs` that is larger than `minMs`.',
    );
  }
}

export type { ChurnSettings, LinkSettings };
