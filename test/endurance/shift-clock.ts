/** A preload for real nodes: each SIGUSR2 moves the wall clock and the uptime three days ahead, as a weekend's sleep does. */
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';

const sleptMs = 3 * 24 * 3_600_000;
const realNow = Date.now;
const realUptime = os.uptime;
let aheadMs = 0;

Date.now = () => realNow() + aheadMs;
os.uptime = () => realUptime() + aheadMs / 1_000;
syncBuiltinESMExports();
process.on('SIGUSR2', () => {
  aheadMs += sleptMs;
});

export const withShiftingClock = { execArgv: ['--import', import.meta.url] };

/** Moves the clocks of this process and of these nodes. */
export function shiftClocks(nodes: readonly { readonly pid: number }[]): void {
  for (const { pid } of nodes) process.kill(pid, 'SIGUSR2');
  aheadMs += sleptMs;
}
