/** Shared models vote, and get a record, without an agent file. */
import { beforeAll, expect, test } from 'vitest';
import { findMembers } from '../../../cli/connect/as-agent.ts';
import { tryAgents } from '../../../cli/eval/try-agents.ts';
import { ask, composeAnswer } from '../../../client.ts';
import { until } from '../../harness/nodes.ts';
import { useScene } from './scene.ts';

const scene = useScene();
beforeAll(() => scene.start(2, []));

test('shared models vote through /v1, and what one node has learned about them counts on another', async () => {
  for (const [model, reply] of [
    ['loud', '41'],
    ['noisy', '41'],
    ['wise', '42'],
  ] as const) {
    const server = await scene.serve(model);
    server.onCall = (call) =>
      call.finish(call.body.response_format ? '{"plan": {"action": "answer"}}' : reply);
    scene.share(0, model, { url: server.url });
    await scene.untilListed(model, 1);
  }
  async function vote() {
    const body = { model: 'ampmesh:vote-auto', messages: [{ role: 'user', content: 'What is 6 times 7?' }] };
    const reply = await (await scene.call(1, 'POST /v1/chat/completions', body)).json();
    return JSON.stringify(reply);
  }
  expect(await vote()).toMatch(/"content":"41\\n.*"confidence":null/);
  const teacher = await scene.connect(0);
  for (let number = 0; number < 12; number++) {
    const one = {
      ask: `What is ${number} plus ${42 - number}?`,
      answers: ['42'],
      attach: [],
      expect: [],
      avoid: [],
      facts: [],
    };
    await tryAgents(teacher, one, { source: 'known' });
  }
  await until(async () =>
    (await scene.operate(1, 'GET /track-records')).some(
      ({ sources }: { sources: { known: number } }) => sources.known === 12,
    ),
  );
  expect(await vote()).toMatch(/"content":"42\\n/);
  expect(composeAnswer(await ask(await scene.connect(1), { query: 'What is 6 times 7?' })).body).toBe('42');
  const named = await ask(teacher, {
    query: 'What is 6 times 7?',
    ...(await findMembers(teacher, ['loud'])),
  });
  expect([composeAnswer(named).body, named.view.team?.bids]).toMatchObject(['41', [{ sharedModel: 'loud' }]]);
});
