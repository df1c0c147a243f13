/** What `ampmesh agent dev` prints, when it moves aside, and which graph the commands use. */
import { afterEach, expect, test, vi } from 'vitest';
import type { Loaded } from '../../apps/launch/host/host-protocol.ts';
import { isActivityShown } from '../../cli/agent/dev/choose-activity.ts';
import { findTwin } from '../../cli/agent/dev/choose-environment.ts';
import { readGraphEnvironment } from '../../cli/commands/memory-access.ts';
import type { NodeAccess } from '../../node/local/local-nodes.ts';

afterEach(() => {
  vi.restoreAllMocks().unstubAllEnvs();
});

function nodeWith(agents: readonly object[]): NodeAccess {
  const listed = agents.map((agent) => ({ isOnline: true, capabilities: [], ...agent }));
  vi.spyOn(globalThis, 'fetch').mockResolvedValue(Response.json(listed));
  return { httpUrl: 'http://127.0.0.1:1', token: '' } as NodeAccess;
}

test.each([
  [{}, {}, true],
  [{ caller: 'stranger' }, {}, true],
  [{ caller: 'scout' }, {}, false],
  [{ isDetail: true }, {}, false],
  [{}, { quiet: true }, false],
  [{}, { timeline: true }, false],
  [{ isDetail: true, caller: 'scout' }, { messages: true }, true],
] as const)('the activity %j with the flags %j is printed: %s', (facts, flags, isShown) => {
  expect(isActivityShown(facts, flags, ['scout'])).toBe(isShown);
});

const scout = { name: 'scout' };
const deployed = { name: 'rover-1', identity: 'did:key:a', identityName: 'rover' };

test.each([
  ['a deployed agent of its name', true, [{ ...deployed, identityName: 'scout' }], true],
  ['a deployed agent with one of its skills', true, [{ ...deployed, skills: ['survey'] }], false],
  ['another deployed agent', false, [{ ...deployed, skills: ['dig'] }], false],
  ['another environment', false, [{ ...deployed, name: 'rover~staging', skills: ['survey'] }], false],
  ['a running agent of its name', true, [scout], false],
  ['a stopped agent of its name', false, [{ ...scout, isOnline: false }], false],
  ['a running agent with only its skill', false, [{ name: 'rover', skills: ['survey'] }], false],
  ['its own agents', false, [scout, { name: 'grower' }], true],
  ['a namesake beside its own agent', true, [scout, scout], true],
])('a draft moves aside for %s: %s', async (_, hasTwin, agents, isRunning) => {
  const loaded = { names: ['scout', 'grower'], skills: [{ name: 'survey' }, { name: 'water' }] };
  const twin = await findTwin(nodeWith(agents), loaded as unknown as Loaded, isRunning);

  expect(twin !== undefined).toBe(hasTwin);
});

test.each([
  [{}, 'own', 'dev'],
  [{}, 'common', ''],
  [{}, undefined, 'dev'],
  [{ environment: 'staging' }, 'own', 'staging'],
  [{ environment: 'staging' }, undefined, 'staging'],
  [{ environment: 'default' }, 'own', ''],
])(
  'in the environment dev, the flags %j and AMPMESH_GRAPH=%s choose the graph of "%s"',
  (flags, graph, chosen) => {
    vi.stubEnv('AMPMESH_ENVIRONMENT', 'dev').stubEnv('AMPMESH_GRAPH', graph);
    expect(readGraphEnvironment(flags)).toBe(chosen);
  },
);
