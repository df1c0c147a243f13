/** Neither macOS nor AppArmor runs here, so these tests state what the systems report. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findAppArmorAdvice } from '../../apps/build/sandbox/apparmor.ts';
import { findLanBlock } from './system-blocks.ts';

test.each([
  ['macOS 15, and the terminal gets through', '24.1.0', '192.168.1.5', true, 1],
  ['the machine is really off', '24.1.0', '192.168.1.5', false, 0],
  ['a public address', '24.1.0', '198.51.100.5', true, 0],
  ['macOS 14', '23.6.0', '192.168.1.5', true, 0],
])(
  'a missing route is blamed on macOS only if nothing else explains it: %s',
  async (_, release, host, isUp, count) => {
    const problem = {
      kind: 'alone',
      level: 'fault',
      what: '',
      todo: '',
      unrouted: `/ip4/${host}/tcp/4001`,
    } as const;
    expect(
      await findLanBlock([problem], { platform: 'darwin', release, canDial: async () => isUp }),
    ).toHaveLength(count);
  },
);

test('the remedy for AppArmor is a profile, and is named only where the restriction is on', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-apparmor-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const value of ['0', '1']) writeFileSync(join(folder, value), `${value}\n`);
  const advice = ['absent', '0', '1'].map((name) => findAppArmorAdvice(join(folder, name)));
  expect(advice).toEqual([undefined, undefined, expect.stringContaining('bwrap-userns-restrict')]);
});
