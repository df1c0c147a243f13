/** When a node asks the mesh for an agent's name, and which agents it then lists. */
import { expect, test, vi } from 'vitest';
import { answerByName, type Found } from '../../node/runtime/messaging/agent-queries.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { standInDid } from '../../sim/discovery/stand-ins.ts';
import { attachmentOf, localAgent, openLoneCore } from '../harness/lone-core.ts';
import { partial } from '../harness/partial.ts';

/** All are called ann. Only `justFound` has replied to a lookup, and only `withoutHeartbeat` has no load. */
const agents = {
  connected: attachmentOf(1, 0),
  disconnected: attachmentOf(2, 0),
  atNeighbour: attachmentOf(3, 1),
  withoutHeartbeat: attachmentOf(4, 1),
  atFormerNeighbour: attachmentOf(5, 9),
  justFound: attachmentOf(6, 9),
};
type Label = keyof typeof agents;

function lookUp(labels: readonly Label[], { isDhtNeeded = true, name = 'ann', link = {} } = {}) {
  const known = new Map(labels.map((label) => [agents[label].agent, agents[label]]));
  const find = vi.fn((_name: string, reply: () => void) => reply());
  const index = {
    heartbeats: { leftAt: () => undefined },
    loadOf: (agent: string) => (agent === agents.withoutHeartbeat.agent ? undefined : 0),
    heldOf: () => [],
    recordsOf: () => [],
  };
  const parts = {
    core: openLoneCore().core,
    capabilities: { isDhtNeeded, index, wasJustFound: () => false, names: { admitsAgent: () => true } },
    tokens: { admissions: { of: () => undefined } },
    presence: {
      registry: { agents: () => known.keys(), locate: (agent: string) => known.get(agent) },
      local: new Map([
        [standInDid(1), localAgent(1)],
        [standInDid(2), localAgent(2, 'ann', { link: undefined })],
      ]),
      names: { find, wasJustFound: (agent: string) => agent === agents.justFound.agent },
      liveness: { verdictOf: () => 'alive' },
    },
  };

  const done = vi.fn<(found: Found) => void>();
  answerByName(partial(parts), localAgent(7, 'ben', { link }), partial({ filter: { name } }), done);
  const dids = done.mock.lastCall![0].items.map((item) => fieldsOf(item).did);
  return {
    asksMesh: find.mock.calls.length > 0,
    listed: labels.filter((label) => dids.includes(agents[label].agent)),
  };
}

test.for([
  ['connected', false],
  ['disconnected', true],
  ['atNeighbour', false],
  ['withoutHeartbeat', true],
  ['atFormerNeighbour', true],
  ['justFound', false],
] as const)('a node that knows only the agent %s asks a large mesh: %s', ([label, asksMesh]) => {
  expect(lookUp([label])).toEqual({ asksMesh, listed: [label] });
});

test('in a large mesh, an agent that is surely online hides the others of its name', () => {
  expect(lookUp(['disconnected', 'atNeighbour'])).toEqual({ asksMesh: false, listed: ['atNeighbour'] });
});

test.for<{ labels: Label[] }>([{ labels: ['disconnected'] }, { labels: ['disconnected', 'atNeighbour'] }])(
  'in a small mesh, a node lists $labels without asking',
  ({ labels }) => {
    expect(lookUp(labels, { isDhtNeeded: false })).toEqual({ asksMesh: false, listed: labels });
  },
);

test('an agent with another name is not listed', () => {
  expect(lookUp(['connected'], { name: 'eve' })).toEqual({ asksMesh: true, listed: [] });
});

test('a guest finds only the agents that its token names', () => {
  const link = { access: { limits: { folders: [], agents: [agents.atNeighbour.agent] } } };

  expect(lookUp(['connected', 'atNeighbour'], { link }).listed).toEqual(['atNeighbour']);
});
