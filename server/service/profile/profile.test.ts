import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { serviceFile } from '../service-client.ts';
import { readServiceState, readServiceText } from '../service-file.ts';
import { prepareProfile } from './prepare-profile.ts';
import { emptyProfile, type Profile, readProfile } from './read-profile.ts';

let home: string;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'ampmesh-profile-'));
  vi.stubEnv('AMPMESH_HOME', home);
  writeFileSync(
    serviceFile(),
    'node: { labels: "rack=4" }\nparts:\n  # Mine\n  own: { folder: /own, exclude: [pay.log] }\n',
  );
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

async function apply(profile: Partial<Profile>, manager = 'up') {
  const prepared = prepareProfile({ ...emptyProfile, ...structuredClone(profile) }, manager);
  await prepared.apply();
  return prepared;
}

function read(text: string): Promise<Profile> {
  writeFileSync(join(home, 'hosts.yaml'), text);
  return readProfile(join(home, 'hosts.yaml'));
}

test('after any profiles, a host has the last one and its own parts, and a repeat changes nothing', async () => {
  const { own } = readServiceState().parts;
  const list = fc.subarray(['a', 'b', 'c'], { minLength: 1 });
  const entry = fc.oneof(
    fc.record(
      { folder: fc.constantFrom('/a', '/b'), exclude: list, with: list },
      { requiredKeys: ['folder'] },
    ),
    fc.record({ source: list }),
  );
  const profiles = fc.record({
    parts: fc.dictionary(fc.constantFrom('logs', 'disks', '2026'), entry),
    service: fc.record({ cpuPercent: fc.constantFrom(5, 25) }, { requiredKeys: [] }),
  });

  for (const profile of await fc.sample(profiles, { seed: 1, numRuns: 25 })) {
    await apply(profile);
    expect(readServiceState().parts).toEqual({ own, ...profile.parts });
    expect(readServiceState().cpuPercent).toBe(profile.service.cpuPercent ?? 100);
    expect((await apply(profile)).changes).toEqual([]);
  }
  expect(readServiceText()).toContain('# Mine');
});

test('a host keeps its own exclusions and labels, and the parts of another cluster', async () => {
  const { node } = await apply({
    node: { labels: ['eu'] },
    parts: { own: { folder: '/own', exclude: ['a'] } },
  });
  await apply({ parts: { own: { folder: '/own', exclude: ['b'] } } });
  await apply({}, 'cluster-other');
  expect(node).toEqual({ labels: ['eu', 'rack=4'] });
  expect(readServiceState().parts.own?.exclude).toEqual(['b', 'pay.log']);
});

test('a part of the host is not replaced by another with its name', async () => {
  await expect(apply({ parts: { own: { folder: '/other' } } })).rejects.toMatchObject({ code: 'AMP-1502' });
});

test('a part whose condition fails is left out and named', async () => {
  const parts = { here: { folder: '/a', onlyIf: home }, absent: { folder: '/b', onlyIf: 'no-such-program' } };
  expect((await apply({ parts })).skipped).toEqual([expect.stringContaining('absent')]);
  expect(Object.keys(readServiceState().parts)).toEqual(['own', 'here']);
});

test.each([
  '',
  'node: {}',
  'cpuPercent: 0\nparts: {}',
  'node: { name: web }\nparts: {}',
  'node: { lables: [eu] }\nparts: {}',
  'parts: { logs: { folder: /a, wiht: [ops] } }',
  'parts: { order: { source: [cat, "{id}"] } }',
])('the profile %j is refused under its own name', async (text) => {
  await expect(read(text)).rejects.toMatchObject({
    code: 'AMP-1501',
    what: expect.stringContaining('hosts.yaml'),
  });
});

test('the shipped profiles and that of the guide are valid', async () => {
  const shipped = globSync('deploy/profiles/*').map((file) => readProfile(basename(file, '.yaml')));
  const guide = read(/```yaml\n(.*?)```/s.exec(readFileSync('docs/fleet.md', 'utf8'))![1]!);
  expect(await Promise.all([...shipped, guide])).toHaveLength(3);
});
