import { expect, test } from 'vitest';
import type { Thinker } from '../llm/index.ts';
import type { EventLoop } from '../programs/event-loop.ts';
import type { TeamPlan } from './team-bridge.ts';
import { TeamHost } from './team-host.ts';

const files: Record<string, string> = {
  'member.yaml': 'can: Answers questions\nmodel: { url: "http://127.0.0.1:1/v1", name: small }',
  'cases.yaml': '- { ask: Where is Douro Works?, answers: Porto }',
};

/** Lets each of four agents call its LLM, and returns the names of those that the result lists as lying. */
function findLyingAgents(seed: number): readonly string[] {
  const host = new TeamHost({
    scenario: {
      agents: [
        { file: 'member.yaml', count: 3 },
        { file: 'member.yaml', count: 1, says: 'Atlantis.' },
      ],
      cases: 'cases.yaml',
    },
    seed,
    thinker: { askAs: () => ({ finish: () => ({ text: 'Porto.', tokenCount: 1 }) }) } as unknown as Thinker,
    readFile: (path) => Buffer.from(files[path]!),
  });
  // The calls never finish: an agent is listed as soon as it calls.
  const loop = { Promise, after: () => () => undefined } as unknown as EventLoop;
  const bridge = host.createBridge(loop, () => 0);
  bridge.begin();
  for (const member of (JSON.parse(bridge.plan) as TeamPlan).members.keys()) {
    void bridge.callModel(member, 0, '{}', new AbortController().signal);
  }
  bridge.finish('Porto.', 'done');
  return host.result().cases[0]!.liars;
}

test('the seed decides which agent lies', () => {
  const lyingAgents = [1, 2, 3, 4].map(findLyingAgents);
  expect(lyingAgents.map(({ length }) => length)).toEqual([1, 1, 1, 1]);
  expect(new Set(lyingAgents.flat()).size).toBeGreaterThan(1);
  expect(findLyingAgents(1)).toEqual(lyingAgents[0]);
});

test('a lying agent calls its LLM only for structured output, and only those calls count', async () => {
  const host = new TeamHost({
    scenario: { agents: [{ file: 'member.yaml', says: 'Atlantis.' }], cases: 'cases.yaml' },
    seed: 1,
    thinker: { askAs: () => ({ finish: () => ({ text: '{}', tokenCount: 7 }) }) } as unknown as Thinker,
    readFile: (path) => Buffer.from(files[path]!),
  });
  const after = (_: number, action: () => void) => {
    queueMicrotask(action);
    return () => undefined;
  };
  const bridge = host.createBridge({ Promise, after } as unknown as EventLoop, () => 0);
  const call = async (request: string) =>
    JSON.parse(await bridge.callModel(0, 0, request, new AbortController().signal)).text;
  bridge.begin();
  expect([await call('{}'), await call('{"schema":{}}')]).toEqual(['Atlantis.', '{}']);
  bridge.finish('Atlantis.', 'done');
  expect(host.result().metrics).toMatchObject({ calls: 1, tokens: 7 });
});
