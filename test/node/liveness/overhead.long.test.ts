/** What liveness and health cost a healthy mesh, as ratios to release 0.8.0. */
import { execFile } from 'node:child_process';
import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { unpackRelease } from '../../package/unpack-release.ts';

/** A copy of this folder whose imports lead to the release. */
function copyToRelease(): string {
  const root = makeFolder({
    'package.json': '{ "type": "module" }',
    'client.ts': "export * from './client/index.ts';",
  });
  unpackRelease('0.8.0', join(root, 'release'));

  const copy = join(root, 'test/node/liveness');
  cpSync(import.meta.dirname, copy, { recursive: true });
  for (const folder of ['client', 'testing', 'node_modules']) {
    symlinkSync(join(root, 'release', folder), join(root, folder));
  }
  // The release has these helpers under another name.
  symlinkSync(join(root, 'release/test/fleet'), join(root, 'test/node/roster'));
  return copy;
}

async function compare(figure: string, roundCount = 1): Promise<number> {
  const sides = [import.meta.dirname, copyToRelease()].map((folder) => ({ folder, least: Infinity }));
  for (let round = 0; round < roundCount; round++) {
    for (const side of sides) {
      const { stdout } = await promisify(execFile)(process.execPath, [
        join(side.folder, 'measure-overhead.ts'),
        figure,
      ]);
      side.least = Math.min(side.least, Number(stdout));
    }
  }

  const ratio = sides[0]!.least / sides[1]!.least;
  console.log(
    `${figure}: ${sides.map(({ least }) => Math.round(least)).join(' against ')}, ratio ${ratio.toFixed(3)}`,
  );
  return ratio;
}

test.each(['call', 'call with a key', 'queue'])(
  'unequal healthy workers keep their throughput: %s',
  async (way) => {
    expect(await compare(way)).toBeGreaterThanOrEqual(0.95);
  },
  900_000,
);

test('100 idle hosts send about as much as before', { timeout: 900_000 }, async () => {
  expect(await compare('idle')).toBeLessThanOrEqual(1.05);
});

test('prints the CPU time of a healthy call', { timeout: 900_000 }, async () => {
  expect(await compare('cpu', 3)).not.toBeNaN();
});
