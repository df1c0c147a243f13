import { expect, test } from 'vitest';
import { type Flight, SendWindow } from './send-window.ts';

/** Sends for 25 virtual seconds through one queue, and measures the last ten, with a window for each round trip in `roundTripsMs`. */
function send(bitsPerSecond: number, roundTripsMs: readonly number[]) {
  const bytesPerMs = bitsPerSecond / 8_000;
  const senders = roundTripsMs.map((roundTripMs) => ({
    roundTripMs,
    window: new SendWindow(),
    flights: [] as [number, Flight][],
    bytes: 0,
  }));
  let freeAtMs = 0;
  let queueMsMax = 0;
  for (let nowMs = 0; nowMs < 25_000; nowMs++) {
    for (const sender of senders) {
      const { window, flights, roundTripMs } = sender;
      while (flights[0] !== undefined && flights[0][0] <= nowMs) {
        if (nowMs >= 15_000) sender.bytes += flights[0][1].bytes;
        window.onAcknowledged(flights.shift()![1], nowMs);
      }
      // The senders take turns, a millisecond at a time.
      for (let sent = 0; sent < 2 * bytesPerMs && window.flyingBytes < window.bytes; sent += 4_096) {
        freeAtMs = Math.max(freeAtMs, nowMs) + 4_096 / bytesPerMs;
        flights.push([freeAtMs + roundTripMs, window.onSent(4_096, nowMs)]);
      }
      if (nowMs >= 15_000) queueMsMax = Math.max(queueMsMax, freeAtMs - nowMs);
    }
  }
  return { queueMsMax, shares: senders.map(({ bytes }) => bytes / 10_000 / bytesPerMs) };
}

test.each([
  [1e6, 40, 200],
  [5e6, 90, 90],
  [100e6, 90, 90],
  [100e6, 2, 60],
  [5e6, 1_200, 150],
])('%d bit/s at %d ms are filled, with a queue below %d ms', (bitsPerSecond, roundTripMs, queueMs) => {
  const { queueMsMax, shares } = send(bitsPerSecond, [roundTripMs]);
  expect(shares[0]).toBeGreaterThan(0.95);
  expect(queueMsMax).toBeLessThan(queueMs);
});

test('receivers at different distances share an uplink, and none starves', () => {
  const { queueMsMax, shares } = send(5e6, [20, 90, 300]);
  expect(Math.min(...shares)).toBeGreaterThan(0.05);
  expect(queueMsMax).toBeLessThan(180);
});

test('a lasting queue that the window cannot drain asks for a new measurement', () => {
  const window = new SendWindow();
  window.onAcknowledged(window.onSent(4_096, 0), 50);
  for (let atMs = 1_000; atMs < 9_000; atMs += 500) {
    window.onAcknowledged(window.onSent(4_096, atMs), atMs + 500);
  }
  expect(window.isStale(9_000)).toBe(true);
  window.remeasure();
  window.onAcknowledged(window.onSent(4_096, 9_000), 9_500);
  expect(window.isStale(20_000)).toBe(false);
});
