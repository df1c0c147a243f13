/** The behaviour of which the guides warn. */
import { expect, test } from 'vitest';
import { defineAgent } from '../../../client.ts';
import { draft, withLlm, writer } from './slow-llm.ts';

test('after a restart, all traces are handled again, and an interrupted check is not', () =>
  withLlm({ nodes: 2, ms: () => 10_000 }, async (mesh, llm) => {
    const checker = defineAgent({
      name: 'checker',
      onClaim: (_, self) => self.llm('say:support'),
      onTrace: { 'todo/': ({ location }, self) => self.llm(location) },
    });
    const takePrompts = () =>
      llm.requests
        .splice(0)
        .map(({ prompt }) => prompt)
        .sort();
    const locations = ['todo/api', 'todo/schema'];
    await mesh.startOn(1, checker);

    for (const location of locations) await mesh.user.traces.deposit(location);
    await mesh.sleep(30_000);
    await mesh.user.graph.claim('The backup is complete');
    await mesh.sleep(2_000);
    expect(takePrompts()).toEqual(['say:support', ...locations]);

    await mesh.crash(1);
    await mesh.restart(1);
    await mesh.sleep(60_000);
    expect(takePrompts()).toEqual(locations);
    expect(await mesh.user.graph.query()).toMatchObject([{ status: 'hypothesis' }]);
  }));

test('quick supporters with one LLM make a fact, which slow objectors then dispute', () =>
  withLlm({ nodes: 7 }, async (mesh) => {
    const checkers = Array.from({ length: 6 }, (_, at) =>
      defineAgent({
        name: `checker${at}`,
        onClaim: (_claim, self) => self.llm(at < 2 ? 'wait:3 say:support' : 'wait:20 say:dispute'),
      }),
    );
    await mesh.start(defineAgent({ name: 'actor', onFact: (_, self) => self.log('acts') }), ...checkers);

    await mesh.user.graph.claim('The backup is complete');
    await mesh.sleep(10_000);
    expect(mesh.logs).toEqual(['actor: acts']);

    await mesh.sleep(20_000);
    expect(await mesh.user.graph.query()).toMatchObject([{ status: 'disputed' }]);
  }));

test("the workers of a coalition do not see each other's results", () =>
  withLlm({}, async (mesh) => {
    const heard: string[] = [];
    const names = ['ada', 'bo', 'cy'];
    const member = (name: string, at: number) =>
      writer(name, {
        skills: [draft.handle((_, self) => self.llm(`wait:${1 + 10 * at} say:RESULT`))],
        onMessage: (message) => heard.push(`${name} ${JSON.stringify(message)}`),
      });
    await mesh.start(...names.map(member));
    const parts = { a: draft.with('a'), b: draft.with('b'), c: draft.with('c') };
    const { workers } = await mesh.user.formCoalition({ goal: 'A guide', parts });

    expect(Object.values(workers).sort()).toEqual(names);
    expect(heard.length).toBeGreaterThan(0);
    expect(heard.filter((line) => line.includes('RESULT'))).toEqual([]);
  }));
