/** Finds the bytes of a log that a time window covers, by bisection. */
import { hasBound, type TimeWindow } from '../../../../protocol/sources/index.ts';
import { decodeLines, type OpenText } from './open-text.ts';
import type { TimeFormat } from './timestamps.ts';

/** A smaller log is read whole, so the order of its lines does not matter. */
export const smallLogBytes = 8 * 2 ** 20;
const probeBytes = 16 * 1024;
const orderProbeCount = 64;
/** Threads write their lines slightly out of order. */
const slack = { ms: 60_000, bytes: 256 * 1024 } as const;

/** Returns the whole file unless samples from all over it are in the order of time. */
export async function findRange(
  text: OpenText,
  format: TimeFormat | undefined,
  window: TimeWindow,
): Promise<{ readonly start: number; readonly end: number }> {
  const whole = { start: 0, end: text.canSeek ? text.bytes : Infinity };
  if (!text.canSeek || format === undefined || !hasBound(window) || text.bytes <= smallLogBytes) return whole;

  const buffer = Buffer.alloc(probeBytes);
  async function readTime(position: number): Promise<number | undefined> {
    const lines = decodeLines(buffer.subarray(0, await text.read(buffer, position))).split('\n');
    return lines
      .slice(1, -1)
      .values()
      .map((line) => format!.read(line))
      .find((at) => at !== undefined);
  }

  let latest = -Infinity;
  for (let probe = 0; probe <= orderProbeCount; probe += 1) {
    const at = await readTime(Math.floor(((text.bytes - probeBytes) * probe) / orderProbeCount));
    // A banner has no times.
    if (at === undefined && latest === -Infinity) continue;
    if (at === undefined || at < latest - slack.ms) return whole;
    latest = Math.max(latest, at);
  }

  async function bisect(wanted: number) {
    let low = 0;
    let high = text.bytes;
    while (high - low > slack.bytes) {
      const middle = Math.floor((low + high) / 2);
      const at = await readTime(middle);
      if (at === undefined) break;
      if (at < wanted) low = middle;
      else high = middle;
    }
    return { low, high };
  }

  const { low } = await bisect((window.since ?? -Infinity) - slack.ms);
  const { high } = await bisect((window.until ?? Infinity) + slack.ms);
  return { start: Math.max(0, low - slack.bytes), end: Math.min(text.bytes, high + slack.bytes) };
}
