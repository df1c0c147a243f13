import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ask, reportTeam, serveModel } from '../client.ts';
import { nodesInProcess } from '../test/harness/nodes.ts';
import type { NeighbourFacts } from './adapters/peers/index.ts';
import { findLinkProblems } from './adapters/peers/link-problems.ts';
import type { Rules } from './index.ts';
import { describeRules, digestSharedRules, loadRules } from './load-rules.ts';
import { cardOf } from './maintenance/index.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-rules-'));
afterAll(() => rmSync(folder, { recursive: true }));

function writeModule(name: string, source: string): string {
  writeFileSync(join(folder, name), source);
  return join(folder, name);
}

test('the status names the replaced rules and their module', async () => {
  const path = writeModule('own.mjs', "export const select = () => []; export const reputation = 'off';");
  expect(describeRules(await loadRules(path), path)).toBe(`select, reputation off (${path})`);
  expect(describeRules(undefined, undefined)).toBe('default');
});

test.each([
  ['misspelt.mjs', 'export const selct = () => [];'],
  ['value.mjs', 'export const select = 3;'],
  ['source.mjs', 'export const evidence = { ratings: 0 };'],
  ['broken.mjs', 'export const ='],
  ['empty.mjs', ''],
])('the rules in %s are refused', async (name, source) => {
  await expect(loadRules(writeModule(name, source))).rejects.toMatchObject({ code: 'AMP-2405' });
});

test('a node chooses by the policy in its setting', async () => {
  const mesh = nodesInProcess({
    rules: writeModule('dearest.mjs', 'export const select = (all) => all.map((one) => one.price);'),
  });
  await mesh.start();
  const stops: (() => void)[] = [];
  try {
    for (const price of [1, 9]) {
      const models = [
        {
          name: 'mock',
          price: { in: price, out: price },
          call: async () => ({ text: 'Tea.', tokenCount: 1 }),
        },
      ];
      const agent = await mesh.attach(0, `price-${price}`, [{ text: 'Answers questions' }]);
      stops.push(serveModel(agent, { can: 'Answers questions', models }));
    }
    const { view } = await ask(await mesh.attach(0, 'asker'), {
      query: 'Answer my questions',
      offerWindowMs: 20_000,
    });
    expect(reportTeam(view)?.leads).toEqual(['price-9']);
  } finally {
    for (const stop of stops) stop();
    await mesh.stop();
  }
});

test('a neighbour with another trace rule is a fault, and other rules may differ', () => {
  const lasting = (ms: number): Rules => ({ trace: ({ amount, ageMs }) => (ageMs < ms ? amount : 0) });
  const featuresOf = (rules: Rules) => cardOf('n', undefined, digestSharedRules(rules)).features;
  const countFaults = (own: Rules, other: Rules) =>
    findLinkProblems({
      wanted: [],
      addresses: [],
      hasEnough: true,
      isIdentified: () => true,
      brokenWith: () => [],
      nameOf: String,
      features: featuresOf(own),
      neighbours: [{ features: featuresOf(other) } as NeighbourFacts],
    }).filter(({ kind }) => kind === 'rules').length;
  expect([lasting(50), lasting(500), {}].map((other) => countFaults(lasting(50), other))).toEqual([0, 1, 1]);
  expect(countFaults({ select: 'off' }, {})).toBe(0);
});
