/** Adds wrong clocks to a drawn program. Its value on paper stays the same. */
import { RandomStream } from '../../../../sim/clock/random.ts';
import { agentCount, type ClockFault, type Program } from './draw-program.ts';

/**
 * With `near`, the clocks of up to two machines with agents are off by less than the manual allows. With `far`, those of
 * two other machines are off by up to a day, and also step while the jobs run. Any of them may lead the keepers.
 */
export const clockProfiles = ['near', 'far'] as const;

const dayMs = 86_400_000;

export function withWrongClocks(program: Program, profile: (typeof clockProfiles)[number]): Program {
  const random = RandomStream.fromSeed(program.seed).split('clocks');
  const drawSign = () => (random.below(2) === 0 ? 1 : -1);
  const drawFarMs = () => drawSign() * [20_000, 90_000, 3_600_000, dayMs][random.below(4)]!;

  const machines = Array.from({ length: agentCount + (profile === 'far' ? 2 : 0) }, (_, at) => at + 1);
  const free = [...machines];
  const wrong = [0, 1].flatMap(() => free.splice(random.below(free.length), 1));
  if (profile === 'near') {
    const clocks = wrong.map((node) => ({ node, aheadMs: drawSign() * (3_000 + random.below(22_000)) }));
    return { ...program, clocks: clocks.slice(random.below(2)) };
  }

  const clocks = wrong.flatMap((node): ClockFault[] => [
    { node, aheadMs: random.below(2) * drawFarMs() },
    { node, aheadMs: Math.abs(drawFarMs()), atMs: 2_500 + random.below(4_000) },
  ]);
  // A node restarts when its clock is set back, and the profile `faults` covers restarts.
  const forward = clocks.filter(
    (clock, at) => clock.atMs === undefined || clock.aheadMs > clocks[at - 1]!.aheadMs,
  );
  return { ...program, clocks: forward, machines: free, machineCount: machines.length + 1 };
}
