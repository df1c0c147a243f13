/** A TCP proxy on loopback that behaves like a real wire: bytes come in lumps, late, at a limited rate, or not at all. */
import { onTestFinished } from 'vitest';
import { type SlowLine, startSlowLine } from '../../../sim/live/slow-line.ts';

/** It ends with the test. */
export async function startSlowWire(
  toPort: number,
  bytesPerSecond = 1e9,
  roundTripMs = 20,
): Promise<SlowLine> {
  const line = await startSlowLine(toPort, { bytesPerSecond, roundTripMs });
  onTestFinished(line.stop);
  return line;
}
