/** All running agents of an environment use the same graph. */
import { expect, test } from 'vitest';
import { frameBucket } from '../../../crdt/replica/index.ts';
import { EnvironmentGraphs } from '../../../node/runtime/graph/environment-graphs.ts';
import { listStoredOwnGraphs } from '../../../node/runtime/graph/own-graphs.ts';
import { ownGraphFeature, ownGraphOf, parseGraphChoice } from '../../../protocol/identity/environment.ts';
import { idOf, localAgent, nodeOf, openLoneCore } from '../../harness/lone-core.ts';

const own = [ownGraphFeature];

function openGraphs() {
  const { core, run } = openLoneCore();
  const graphs = new EnvironmentGraphs(core);

  function connect(name: string, features: readonly string[]) {
    const agent = localAgent(1, name);
    graphs.connect(agent, agent.link!, features);
    return agent.link!;
  }

  return { graphs, run, connect };
}

test.for([
  ['ben~staging', own, true],
  ['ben~staging', [], false],
  ['ann~staging', [], true],
  ['ben~test', [], true],
  ['asker~staging', [], true],
  ['my-asker~staging', [], false],
  ['ben', own, false],
] as const)('beside ann~staging with its own graph, %s with %j may join: %s', ([name, features, mayJoin]) => {
  const { graphs, connect } = openGraphs();
  connect('ann~staging', own);

  expect(graphs.admit(name, features).ok).toBe(mayJoin);
});

test.for(['asker~staging', 'http-team~staging'])(
  '%s takes the graph of its environment, and binds nobody',
  (caller) => {
    const { graphs, connect } = openGraphs();
    expect(connect(caller, []).ownGraph).toBeDefined();
    expect(graphs.admit('ann~staging', own).ok).toBe(true);

    const { ownGraph } = connect('ann~staging', own);
    expect(ownGraph).toBeDefined();
    expect(connect(caller, []).ownGraph).toBe(ownGraph);
  },
);

test('neighbours hear of the first and the last agent, and again on their return', () => {
  const { graphs, connect, run } = openGraphs();
  const announcement = { to: nodeOf(1), body: { environments: [['staging', 'own']] } };

  const links = [connect('ann~staging', own), connect('ben~staging', own)];
  expect(run()).toEqual([announcement, { ...announcement, to: nodeOf(2) }]);

  graphs.disconnect(links[0]!);
  graphs.greet(nodeOf(1));
  graphs.greet(nodeOf(9));
  expect(run()).toEqual([announcement]);

  graphs.disconnect(links[1]!);
  graphs.greet(nodeOf(1));
  expect(run()).toEqual([1, 2].map((at) => ({ to: nodeOf(at), body: { environments: [] } })));
});

test('a neighbour’s choice outlasts a malformed packet, but not its absence', () => {
  const { graphs } = openGraphs();
  graphs.onPacket(nodeOf(1), { environments: [['staging', 'common']] });
  graphs.onPacket(nodeOf(1), { environments: 7 });
  expect(graphs.admit('ann~staging', own)).toMatchObject({ refusal: { code: 'AMP-1229' } });

  graphs.forgetNode(nodeOf(1));
  expect(graphs.admit('ann~staging', own).ok).toBe(true);
});

test('a starting node finds each stored own graph once', () => {
  const { core } = openLoneCore();
  const ids = Array.from({ length: 60 }, (_, at) => ownGraphOf(`e${at}`, core.keys.hash));
  const keys = [...ids, 'commons', idOf(1)].flatMap((id) => [`${id}/a`, `${id}/b`]);
  core.store.commit(keys.map((key) => ({ bucket: frameBucket, key, value: 'frame' })));

  expect(listStoredOwnGraphs(core)).toEqual(ids.toSorted());
});

test.for([undefined, '', 'common'])('the choice %j means the common graph', (given) => {
  expect(parseGraphChoice(given, '')).toBe('common');
});

test.for([
  ['own', ''],
  ['private', 'staging'],
] as const)('the choice %j is refused in the environment %j', ([given, environment]) => {
  expect(() => parseGraphChoice(given, environment)).toThrow('AMP-1502');
});
