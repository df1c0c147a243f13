/** Runs a player on simulated nodes, and compares two timelines. */
import { join } from 'node:path';
import { FreshModule, OutsideReader, readProgram } from '../../../sim/behaviour/index.ts';
import { PeerWorld } from '../../../sim/peers/index.ts';
import { RunTimeline } from '../../../sim/peers/run-timeline.ts';
import type { Witness } from '../../../sim/peers/sim-agent.ts';
import { ProgramHost } from '../../../sim/programs/index.ts';
import { PythonHost } from '../../../sim/python/index.ts';
import type { Row } from './rows.ts';

export interface Played {
  readonly results: readonly string[];
  /** The events of all nodes, and the agents' logs. */
  readonly timeline: readonly { readonly atMs: number; readonly line: string }[];
}

const seed = Number(process.env.AMPMESH_TEST_SEED ?? 1);
const toleranceMs = 1_000;
const limitMs = 900_000;
/** Time after the last result, in which a late or repeated handler would show. */
const afterMs = 30_000;
const machineOfBest = 2;

export function playRow(player: string, row: Row): Played {
  const read = readProgram(join(import.meta.dirname, player));
  if (!read.ok) throw new Error(read.problem);

  const link = { latency: { kind: 'constant', ms: 10 } } as const;
  const world = new PeerWorld({ seed, link, peerCount: row.isNear ? 2 : 3, hasMachineFaults: true });
  const timeline = new RunTimeline(world, {});
  const results: string[] = [];

  const witness: Witness = {
    logged(place, name, text, isWarning) {
      if (text === 'begins') world.kernel.schedule(world.nowMs + 1_000, () => injectFault(world, row));
      if (text.startsWith('result ')) results.push(text.slice('result '.length));
      // Each client words its warnings for its own language.
      if (!isWarning) timeline.logged(place, name, text, false);
    },
  };

  const program = read.value;
  const settings = { row: JSON.stringify(row) };
  const host = program.python
    ? new PythonHost({ program, world, seed, settings, witness })
    : new ProgramHost(new FreshModule(program, new OutsideReader()), world, witness);

  try {
    for (const place of world.places) {
      world.boot(place.index);
      timeline.watch(place.peer!);
      host.start(place.index, settings);
    }

    const untilMs = world.nowMs + limitMs;
    while (results.length < row.uses.length && world.kernel.step(untilMs));
    world.run(afterMs);
  } finally {
    if (host instanceof PythonHost) host.close();
  }

  const entries = timeline.result().map(({ atMs, who, text, detail }) => ({
    atMs,
    line: `${who} ${text}${detail ? ` (${hideDraws(String(detail))})` : ''}`,
  }));
  return { results, timeline: entries };
}

/** The scores in a rated skill are drawn by the auction's id, which differs between the clients. */
function hideDraws(detail: string): string {
  return detail.includes('rated') ? detail.replaceAll(/(score,?|against) [\d.]+/g, '$1') : detail;
}

function injectFault(world: PeerWorld, { fault, faultSeconds }: Row): void {
  const machines = world.machines!;
  let end = () => machines.thaw(machineOfBest);

  if (fault === 'cut') end = machines.cut([machineOfBest], [0, 1]);
  else if (fault !== undefined) machines[fault](machineOfBest);
  if (faultSeconds !== undefined) world.kernel.schedule(world.nowMs + 1_000 * faultSeconds, end);
}

/** The entries that the other timeline lacks within a second. */
export function listDifferences(typescript: Played, other: Played, client = 'Python'): string[] {
  const unmatched = other.timeline.map((entry) => ({ ...entry, client }));
  const missing: typeof unmatched = [];

  for (const entry of typescript.timeline) {
    const at = unmatched.findIndex(
      ({ line, atMs }) => line === entry.line && Math.abs(atMs - entry.atMs) <= toleranceMs,
    );
    if (at >= 0) unmatched.splice(at, 1);
    else missing.push({ ...entry, client: 'TypeScript' });
  }

  return [...missing, ...unmatched]
    .sort((a, b) => a.atMs - b.atMs)
    .map(({ client, atMs, line }) => `${(atMs / 1_000).toFixed(2)} s, only ${client}: ${line}`);
}
