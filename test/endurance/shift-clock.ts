/** A preload for real nodes: each SIGUSR2 moves the process's wall clock three days ahead, as after a weekend's sleep. */
const sleptMs = 3 * 24 * 3_600_000;
const realNow = Date.now;
let aheadMs = 0;

Date.now = () => realNow() + aheadMs;
process.on('SIGUSR2', () => {
  aheadMs += sleptMs;
});

export const withShiftingClock = { execArgv: ['--import', import.meta.url] };

/** Moves the clocks of this process and of these nodes. */
export function shiftClocks(nodes: readonly { readonly pid: number }[]): void {
  for (const { pid } of nodes) process.kill(pid, 'SIGUSR2');
  aheadMs += sleptMs;
}
