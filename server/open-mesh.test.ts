import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { settleNode } from './joined-mesh.ts';
import { isInheritedOpen, refuseOpenNode } from './open-mesh.ts';

const loopback = ['/ip4/127.0.0.1/tcp/0'];
const everywhere = ['/ip6/::1/tcp/0', '/ip4/0.0.0.0/tcp/4001'];

function openNode() {
  const data = mkdtempSync(join(tmpdir(), 'ampmesh-open-'));
  onTestFinished(() => rmSync(data, { recursive: true }));
  const start = (own: Partial<Parameters<typeof refuseOpenNode>[0]>) =>
    refuseOpenNode({ data, swarmKey: '', listen: everywhere, open: false, ...own });
  return { data, start, markAsRun: () => writeFileSync(join(data, 'token'), '') };
}

test('a node without a key listens beyond loopback only with the setting open', () => {
  const { data, start, markAsRun } = openNode();
  expect(() => start({})).toThrow(/--open/);

  start({ listen: loopback });
  markAsRun();
  expect(() => start({})).toThrow(/--open/);

  start({ swarmKey: 'ab'.repeat(32) });
  start({ open: true });
  expect(isInheritedOpen(data)).toBe(false);
});

test('an open node of an earlier release stays open, until its owner gives the setting', () => {
  const { data, start, markAsRun } = openNode();
  markAsRun();
  start({});
  start({});
  expect(isInheritedOpen(data)).toBe(true);

  start({ open: true });
  expect(isInheritedOpen(data)).toBe(false);
});

test('a node of an earlier release on loopback inherits nothing', () => {
  const { start, markAsRun } = openNode();
  markAsRun();
  start({ listen: loopback });
  expect(() => start({})).toThrow(/--open/);
});

test.for([
  ['127.0.0.1', false, /^\/ip4\/127\./],
  ['198.51.100.10', true, /^\/ip4\/0\.0\.0\.0/],
] as const)('a link without a key to %s opens the node: %s', async ([host, open, address]) => {
  const link = { mesh: 'lab', bootstrap: [`/ip4/${host}/tcp/4001`] };
  const { values } = await settleNode({ flags: { data: openNode().data }, environment: {} }, link);
  expect(values).toMatchObject({ open, listen: expect.arrayContaining([expect.stringMatching(address)]) });
});
