/** The watcher, and agents that drift, in virtual time. */
import { expect, test } from 'vitest';
import { ask, type Model, requestTask, runExpert, type Space, serveModel } from '../../../client.ts';
import { inFlowWorld, pass } from '../../../test/harness/flow-mesh.ts';
import { watchInvited } from '../../agents/watcher.ts';

test('ask invites the watcher, whose concern reaches the team; a private ask does not', () =>
  inFlowWorld(async ({ join, owner }) => {
    const watcher = await join('watcher');
    const notes = [] as string[];
    watcher.announce({ text: 'Watches how a group works together', tags: ['watcher'] });
    watchInvited(watcher, (note) => notes.push(note));
    let workMs = 0;
    runExpert(await join('baker', 'Bakes bread'), {
      judge: () => ({ confidence: 0.9, offer: 'I bake', provides: [{ id: 'loaf', text: 'a loaf' }] }),
      contribute: ({ view }) =>
        view.contributions.length > 0
          ? []
          : pass(workMs).then(() => [
              { type: 'proposal', content: 'A loaf of rye bread, well baked.', meets: ['loaf'] },
            ]),
    });
    await ask(owner, { query: 'Bake bread', isPrivate: true });
    expect(notes).toEqual([]);
    workMs = 100_000;
    let space: Space | undefined;
    expect((await ask(owner, { query: 'Bake bread', onSpace: (opened) => (space = opened) })).end).toBe(
      'complete',
    );
    expect(JSON.stringify(space!.entries())).toContain('The watcher says: 100 % of the goal is open');
  }));

test('an agent that drifts is re-anchored and passed over, though all hold their own keys', () =>
  inFlowWorld(async ({ join, owner, hire, run }) => {
    const can = 'Reviews pull requests';
    const drifter = await join('drifter', can);
    const prompts: string[] = [];
    const call: Model = async ({ prompt }) => {
      if (prompt.includes('Summarise all')) return { text: 'Reviews were written.', tokenCount: 1 };
      const count = prompts.push(prompt);
      return {
        text:
          count <= 30
            ? `The change to the ${['parser', 'router', 'cache'][count % 3]} needs a test.`
            : 'Mix flour with cherries.',
        tokenCount: 1,
      };
    };
    serveModel(drifter, { can, models: [{ name: 'm', call }], memory: {} });
    const steady = await hire('Reviews pull requests carefully');
    const findChosen = async () =>
      (await run({ steps: { a: { ask: 'Review it', who: can } } })).steps[0]!.author;
    expect(await findChosen()).toBe(drifter.did);
    while (prompts.length < 40) await requestTask(owner, drifter.did, 'Review it');
    const first = prompts.findIndex((prompt) => prompt.includes('strayed from your role'));
    expect(first).toBeGreaterThan(30);
    expect([first - 1, first].map((at) => prompts[at]!.includes('cherries'))).toEqual([true, false]);
    expect(await findChosen()).toBe(steady.agent.did);
  }));
