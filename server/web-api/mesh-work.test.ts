import { expect, test } from 'vitest';
import type { IntegrationHost } from '../../node/http/integrations.ts';
import { openMeshWork } from './mesh-work.ts';
import type { PageViewer } from './person.ts';

/** A node alone, on which one skill has had these outcomes. */
function createHost(outcomes: readonly string[]): IntegrationHost {
  const entries = outcomes.map((outcome, atMs) => ({
    atMs,
    ...(outcome !== 'ok' && { errorName: outcome }),
  }));
  const peer = {
    self: 'here',
    nowMs: () => outcomes.length,
    peers: () => [],
    attachments: () => [],
    verdictOf: () => undefined,
    agents: { list: () => [] },
    capabilities: { index: { nodesUp: () => [] } },
  };
  const work = { report: () => [{ agent: 'clerk', skill: 'pay', entries }] };
  return {
    observability: { peer, work, nodeNames: new Map([['here', 'office']]) },
  } as unknown as IntegrationHost;
}

test.each([
  ['ok ok', []],
  ['Down ok', []],
  ['ok Down', [{ failedCount: 1, hasRecovered: false }]],
  ['Down Down Down ok ok ok', []],
  ['Down Down Down ok', [{ failedCount: 3, hasRecovered: true }]],
])('after the outcomes "%s", Overview lists %j', async (outcomes, expected) => {
  const viewer = { access: { may: ['watch'] } } as unknown as PageViewer;
  const { failing } = await openMeshWork(createHost(outcomes.split(' '))).showHealth(viewer);
  expect(failing).toMatchObject(expected);
});
