/** A preload for real nodes: each SIGUSR2 moves the wall clock and the uptime three days ahead, as a weekend's sleep does. */
import { on } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';

const sleptMs = 3 * 24 * 3_600_000;
const wokenLine = 'The machine has woken.';
const realNow = Date.now;
const realUptime = os.uptime;
let aheadMs = 0;

Date.now = () => realNow() + aheadMs;
os.uptime = () => realUptime() + aheadMs / 1_000;
syncBuiltinESMExports();
process.on('SIGUSR2', () => {
  aheadMs += sleptMs;
  console.error(wokenLine);
});

export const withShiftingClock = { execArgv: ['--import', import.meta.url] };

/** Moves the clocks of this process and of these nodes. It waits for them, because a message can overtake a signal. */
export async function shiftClocks(nodes: readonly NodeProcess[]): Promise<void> {
  aheadMs += sleptMs;
  await Promise.all(nodes.map(shiftClock));
}

async function shiftClock(node: NodeProcess): Promise<void> {
  const output = on(node.process.stderr!, 'data');
  process.kill(node.pid, 'SIGUSR2');
  for await (const [chunk] of output) if (String(chunk).includes(wokenLine)) return;
}
