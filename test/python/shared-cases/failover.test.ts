/** Which replicas a call with a deadline of one second tries, and how it ends. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createFailover, type Replica } from '../../../client/calls/failover.ts';
import type { CallLink } from '../../../client/calls/link.ts';
import type { OutgoingCalls } from '../../../client/calls/outgoing-calls.ts';
import { readCases } from './read-cases.ts';

interface ScriptedReplica {
  /** `ok` or the kind of an error. The last one repeats. */
  replies: string[];
  isHere?: boolean;
  isSuspect?: boolean;
  isSick?: boolean;
  openCount?: number;
  itemCount?: number;
  /** The replica that it suggests. */
  to?: string;
}

interface Case {
  isIdempotent?: boolean;
  replicas: Record<string, ScriptedReplica>;
  tried: string[];
  error?: { code: string; outcome: string };
}

const didOf = (name: string) => `did:key:z6Mk${name.repeat(44)}`;

test.each(Object.entries(readCases<Record<string, Case>>('failover')))('%s', async (_, row) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const tried: string[] = [];
  const scripted = Object.entries(row.replicas);
  const views = new Map(
    scripted.map(([name, { openCount = 0 }]) => [
      didOf(name),
      { state: 'alive', sent: { size: openCount }, unsent: { size: 0 }, heardAt: 0 },
    ]),
  );

  async function attempt(_did: string, { name }: { name: string }) {
    const { replies, itemCount = 0, to } = row.replicas[name]!;
    const kind = replies[tried.filter((earlier) => earlier === name).length] ?? replies.at(-1);
    tried.push(name);
    return kind === 'ok'
      ? { itemCount, value: name }
      : { itemCount, error: { kind, message: kind }, value: to && { to: didOf(to) } };
  }

  const outgoing = {
    attempt,
    viewOf: (did: string) => views.get(did),
    isSilentTooLong: vi.fn(),
    silentMachineOf: vi.fn(),
  };
  const link = { values: { until: vi.fn() } } as unknown as CallLink;
  const replicas = scripted.map(([name, { isHere, isSuspect, isSick }]) => ({
    did: didOf(name),
    name,
    isHere,
    isSuspect,
    health: isSick ? { reason: 'failing' } : undefined,
  })) as Replica[];

  const ending = createFailover(link, outgoing as unknown as OutgoingCalls, new AbortController().signal)
    .call(
      { skill: 'work', value: '', timeoutMs: 1_000, isIdempotent: row.isIdempotent },
      { replicas: () => replicas, waits: true, moveScope: 'any' },
    )
    .catch(({ code, facts }) => ({ code, outcome: facts.outcome }));
  await vi.runAllTimersAsync();

  expect([await ending, tried]).toEqual([row.error ?? row.tried.at(-1), row.tried]);
});
