import { describe, expect, it } from 'vitest';
import { createSecureRng } from '../../../node/adapters/secure-rng.ts';
import { createSystemClock } from '../../../node/adapters/system-clock.ts';
import { SimKernel } from '../../../sim/clock/kernel.ts';
import { createSimClock, createSimRng } from '../../../sim/shell/index.ts';
import { describeClockContract } from './clock-contract.ts';
import { untilReal, untilVirtual } from './world.ts';

describeClockContract('system', () => ({ clock: createSystemClock(), until: untilReal }));
describeClockContract('sim', () => {
  const kernel = new SimKernel();
  return { clock: createSimClock(kernel), until: untilVirtual(kernel) };
});
describeClockContract('sim, set wrong by an hour', () => {
  const kernel = new SimKernel();
  return { clock: createSimClock(kernel, { skewMs: -3_600_000 }), until: untilVirtual(kernel) };
});

describe('SystemClock', () => {
  it('waits for a time that one system timer cannot hold', () => {
    const clock = createSystemClock();
    let hasFired = false;
    // 60 days: setTimeout would fire at once.
    const cancel = clock.setTimer(clock.nowMs() + 60 * 86_400_000, () => {
      hasFired = true;
    });
    return new Promise<void>((resolve) => clock.setTimer(clock.nowMs() + 20, resolve)).then(() => {
      cancel();
      clock.stop();
      expect(hasFired).toBe(false);
    });
  });
});

it('the system clock counts a step of the wall clock, but no sleep and no drift', () => {
  const now = { wallMs: 1e12, steadyMs: 0, uptimeMs: 5_000 };
  const clock = createSystemClock({
    time: { wallMs: () => now.wallMs, steadyMs: () => now.steadyMs, uptimeMs: () => now.uptimeMs },
  });
  const pass = (wallMs: number, steadyMs: number, uptimeMs: number) => {
    Object.assign(now, {
      wallMs: now.wallMs + wallMs,
      steadyMs: now.steadyMs + steadyMs,
      uptimeMs: now.uptimeMs + uptimeMs,
    });
    return clock.steppedMs?.();
  };

  expect([pass(1_010, 1_000, 1_000), pass(600_000, 0, 600_000), pass(25_000, 0, 0)]).toEqual([0, 0, 25_000]);
  clock.stop();
});

describe('SimKernel', () => {
  it('runs events of one moment in the order in which they were made, whatever was cancelled', () => {
    const kernel = new SimKernel({ startMs: 0 });
    const rng = createSimRng(5);
    const expected: { at: number; name: number }[] = [];
    const ran: number[] = [];
    for (let name = 0; name < 500; name++) {
      const at = rng.below(20);
      const cancel = kernel.schedule(at, () => ran.push(name));
      if (rng.chance(0.3)) cancel();
      else expected.push({ at, name });
    }
    expect(kernel.pendingCount).toBe(expected.length);
    kernel.runUntil(100);
    expect(ran).toEqual(expected.sort((a, b) => a.at - b.at || a.name - b.name).map((event) => event.name));
    expect(kernel.nowMs()).toBe(100);
  });
});

describe('Rng', () => {
  it.each([
    ['secure', createSecureRng()],
    ['sim', createSimRng(1)],
  ])('%s: numbers spread over 32 bits and bytes over 256 values', (_, rng) => {
    const numbers = Array.from({ length: 4_096 }, () => rng.uint32());
    expect(numbers.every((number) => Number.isInteger(number) && number >= 0 && number < 2 ** 32)).toBe(true);
    const mean = numbers.reduce((sum, number) => sum + number / 2 ** 32, 0) / numbers.length;
    // The mean of 4,096 uniform numbers has a standard deviation of 0.0045.
    expect(Math.abs(mean - 0.5)).toBeLessThan(0.03);
    expect(new Set(numbers).size).toBeGreaterThan(4_090);
    expect(rng.bytes(0).length).toBe(0);
    expect(new Set(rng.bytes(4_097)).size).toBe(256);
  });

  it('sim: a split depends on seed and name, not on what was drawn before', () => {
    const one = createSimRng(9);
    const two = createSimRng(9);
    one.uint32();
    expect(one.split('disk').bytes(8)).toEqual(two.split('disk').bytes(8));
    expect(one.split('disk').bytes(8)).not.toEqual(two.split('network').bytes(8));
    expect(createSimRng(9).bytes(8)).not.toEqual(createSimRng(10).bytes(8));
  });
});
