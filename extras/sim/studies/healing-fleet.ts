/** The service of the study. Simulated nodes run no SQL, so each host answers the runbook's queries from this model. */
import type { Agent, SourceQuery } from 'ampmesh/client';
import { runbook } from '../../../examples/on-call/runbook.ts';

export const statusByCure = { 'roll-back': 500, 'end-blockers': 503, 'free-disk': 507, restart: 502 };
export type Cure = keyof typeof statusByCure;

const requestsPerSecond = 5;

export const fleet = {
  hosts: [] as Agent['did'][],
  cure: 'roll-back' as Cure,
  status: 500,
  /** A release that has nothing to do with the fault. */
  hasDecoy: false,
  /** The timeout of a query. It waits for a silent host only as long as its `silenceMs` says. */
  queryMs: 15_000,
  outages: [] as { from: number; until: number }[],
};

export const isBroken = () =>
  fleet.outages.some(({ from, until }) => from <= Date.now() && until === Infinity);
export const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

function countFailures(sinceMs: number): number {
  const overlaps = fleet.outages.map(
    ({ from, until }) => Math.min(until, Date.now()) - Math.max(from, sinceMs),
  );
  return Math.round((overlaps.reduce((sum, ms) => sum + Math.max(0, ms), 0) * requestsPerSecond) / 1_000);
}

/** The rows of one host. */
export function answerQuery(name: string, { sql, since = '' }: { sql: string; since?: string }): unknown[] {
  if (sql.includes('FROM requests')) {
    const total = Math.round(((Date.now() - Date.parse(since)) * requestsPerSecond) / 1_000);
    return [[name, 'logs', total, countFailures(Date.parse(since)), `${fleet.status} /cart`]];
  }

  const remedy = Object.entries(runbook.remedies).find(([, { requires }]) => requires.sql === sql)?.[0];
  const isInvented = remedy === undefined;
  const holds = (remedy === fleet.cure && isBroken()) || (remedy === 'roll-back' && fleet.hasDecoy);
  return isInvented || holds ? [[name]] : [];
}

/** Each request goes to every host over the simulated network, so it costs messages and meets the faults. */
export function scriptSources(host: Agent) {
  async function query({ sql, since, silenceMs }: SourceQuery) {
    // A real query also skips the hosts that its node knows to be offline.
    const online = (await host.listAgents(fleet.hosts)).filter(({ isOnline }) => isOnline);
    const request = { skill: 'query', value: { sql, since }, timeoutMs: fleet.queryMs, silenceMs };
    const replies = await Promise.allSettled(
      online.map(({ did }) => host.calls.call(request, { replicas: () => [{ did }] })),
    );

    const answered = replies.filter((reply) => reply.status === 'fulfilled');
    return {
      rows: answered.flatMap(({ value }) => value as number[][]),
      coverage: { isComplete: answered.length === fleet.hosts.length, gaps: [] },
    };
  }

  return {
    query,
    async follow({
      cursor: since,
      silenceMs,
    }: {
      cursor?: string | undefined;
      silenceMs?: number | undefined;
    } = {}) {
      const cursor = new Date().toISOString();
      const { rows, coverage } = await query({ sql: 'FROM requests', since: since ?? cursor, silenceMs });
      const records = rows.flatMap(([machine, , , failed]) => Array(failed).fill({ machine }));
      return { records, cursor, hasMore: false, coverage };
    },
  };
}
