/** Each example of `examples/agents/` gives its result, with its agents on one node and on several. */
import { readFileSync } from 'node:fs';
import { testMesh } from 'ampmesh/testing';
import { describe, expect, test } from 'vitest';
import type { AgentDefinition } from '../../../client.ts';
import { listExportedAgents } from '../../../protocol/programs/study.ts';

const logs: Readonly<Record<string, readonly (string | RegExp)[]>> = {
  first: ['reader: counter {"words":3}'],
  survey: ['grower: water: yes'],
  offers: ['host: cook offers: I plan the food', 'host: The menu: Risotto with Soave'],
  coalition: ['traveller: 320 euros, with airline and palace'],
  claims: ['ada: supports 42', 'bo: disputes 44', 'guesser: I claimed: 42 is divisible by 7'],
  vote: ['chair: roll back, although the liar voted keep'],
  traces: ['janitor: cleans rooms/kitchen'],
  roles: [/^editor: writers: (ada; illustrators: bo|bo; illustrators: ada)$/],
  triage: [
    'monitor: pages the owner of suspects/checkout/deployment',
    'commander: checkout: roll back, by 4 ballots',
  ],
};

describe.each([1, 4])('on %i nodes', (nodes) => {
  test.each(Object.entries(logs))('%s.ts', async (name, wanted) => {
    const agents = listExportedAgents<AgentDefinition>(await import(`../../../examples/agents/${name}.ts`));
    await testMesh({ nodes }, async (mesh) => {
      await mesh.start(...agents);
      await mesh.until(() =>
        wanted.every((line) =>
          mesh.logs.some((log) => log === line || (line instanceof RegExp && line.test(log))),
        ),
      );
      const facts = mesh.logs.filter((line) => line.includes('A fact'));
      expect(facts).toEqual(name === 'claims' ? ['guesser: A fact: 42 is divisible by 7'] : []);
    });
  });
});

test('the first program has at most 15 lines of code', () => {
  const text = readFileSync(new URL('../../../examples/agents/first.ts', import.meta.url), 'utf8');
  expect(text.split('\n').filter(Boolean).length).toBeLessThanOrEqual(15);
});
