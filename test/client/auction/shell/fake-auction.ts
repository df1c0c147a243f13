/** An auction whose node and state machine only record what they are told. It ends at 60 s, or 300 s with thinkers. */
import { afterEach, beforeEach, vi } from 'vitest';
import type { Auction } from '../../../../client/define/auction/auction.ts';
import type { OpenPart } from '../../../../client/define/auction/open-part.ts';
import { PartRecords } from '../../../../client/define/auction/part-records.ts';
import type { SkillReplica } from '../../../../client/define/calling/directory.ts';
import type { AuctionInput } from '../../../../protocol/auction/index.ts';
import type { Did, MessageId } from '../../../../protocol/brand.ts';

export function useVirtualTime(): void {
  beforeEach(() => void vi.useFakeTimers({ now: 0 }));
  afterEach(() => void vi.useRealTimers());
}

export const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms);
export const worker = (name: string, more: Partial<SkillReplica> = {}): SkillReplica => ({
  did: name as Did,
  name,
  readsText: false,
  ...more,
});

export function openPart(key: string, more: { readOnly?: boolean; bidsSeeInput?: boolean } = {}): OpenPart {
  const skill = { name: 'saw', description: 'Saws a plank', ...more };
  const lot = more.bidsSeeInput ? key : 'saw';
  return { key, skill, lot, input: `plank ${key}`, label: key, task: key as MessageId, isDescribed: false };
}

/** `methods` are added to its agent. */
export function createAuction(methods: object = {}) {
  const sent: Record<string, unknown>[] = [];
  const inputs: AuctionInput[] = [];
  const account = { extraMs: 0, hasRefused: false, wastedCount: 0, address: {}, addUnknown: vi.fn() };
  const auction = {
    agent: {
      tellNode: (message: Record<string, unknown>) => sent.push(message),
      ...methods,
    },
    id: 'shed',
    goal: 'Build a shed',
    endsAt: 60_000,
    limitAt: 300_000,
    travelMs: 100,
    account,
    attempts: Infinity,
    wastedMax: 12,
    records: new PartRecords(undefined, undefined),
    signal: new AbortController().signal,
    head: { terms: { tracestate: 'a=b' } },
    space: { addWinner: vi.fn(), isOpen: false, close: vi.fn() },
    refusals: new Map(),
    declines: new Map(),
    names: new Map(),
    feed: (input: AuctionInput) => inputs.push(input),
  } as unknown as Auction;

  const listSent = (kind: string) => sent.filter(({ type, step }) => (step ?? type) === kind);
  return { auction, account, inputs, listSent };
}
