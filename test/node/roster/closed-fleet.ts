/** A simulated fleet in which every host needs an admission, and nodes greet on every connection. All traffic counts. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { parse } from 'yaml';
import type { Did } from '../../../protocol/brand.ts';
import { countSql, type Fleet, type FleetInit, pass, runFleet } from './simulated-fleet.ts';

const profile = parse(
  readFileSync(new URL('../../../deploy/profiles/linux-server.yaml', import.meta.url), 'utf8'),
);
/** A host has one package manager. */
export const profileSourceCount = Object.keys(profile.parts).filter((name) => name !== 'rpm-packages').length;

/** The asker is the operator. The hosts have stored all admissions before they start. */
export function runClosedFleet<Value>(init: FleetInit, play: (fleet: Fleet) => Promise<Value>) {
  const operators: Did[] = [];
  let rows: { bucket: string; key: string; value: string }[] = [];

  return runFleet(
    {
      index: 'dht',
      connections: { greetings: true },
      ...init,
      settingsOf: () => ({ operators, neverKeeper: true }),
      onPeer(host, components) {
        if (operators.length === 0) operators.push(components.transport.self);
        if (components.store.get('admissions', '*') === undefined) components.store.commit(rows);
        init.onPeer?.(host, components);
      },
      beforeHosts({ tokens }, nodes) {
        const changes = [...nodes.map((node) => ({ node, admitted: true })), { node: '*', admitted: false }];
        rows = tokens
          .admit(changes)
          .map((record) => ({ bucket: 'admissions', key: record.node, value: JSON.stringify(record) }));
      },
    },
    play,
  );
}

/** What all nodes send during `work`, for each host, and how many connections the asker opens. */
export async function measureTraffic({ world, logs }: Fleet, work: () => Promise<unknown>) {
  const connections = world.connections!;
  function read() {
    connections.chargeKeepAlive();
    const bytes = connections.sentBytes.reduce((sum, sent) => sum + sent, 0);
    return { bytes, dialCount: connections.dialCounts[logs.length]!, atMs: Date.now() };
  }

  const before = read();
  await work();
  const after = read();
  return {
    bytesPerHost: Math.round((after.bytes - before.bytes) / logs.length),
    dialCount: after.dialCount - before.dialCount,
    durationMs: Math.round(after.atMs - before.atMs),
  };
}

/** Includes a further second, in which the greetings end. */
export function measureQuery(fleet: Fleet) {
  return measureTraffic(fleet, async () => {
    const { coverage } = await fleet.sources.query({ sql: countSql });
    expect(coverage.machines).toEqual({ answered: fleet.logs.length, total: fleet.logs.length });
    await pass(1_000);
  });
}
