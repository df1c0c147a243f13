/** Scripted leads compute with whole statements. All data is invented. */
import { expect, onTestFinished, test } from 'vitest';
import type { ModelRequest } from '../../../../apps/llm/agent/index.ts';
import { serveModel } from '../../../../client.ts';
import { until } from '../../../harness/nodes.ts';
import { startSourceMesh, time } from '../source-mesh.ts';

const sql = "SELECT count(*) AS failures FROM lines WHERE text LIKE '%pool%'";
const question = 'How often was the pool exhausted?';

async function startLead(tools: boolean) {
  const { share, connect, asker, ask } = await startSourceMesh();
  const log = Array.from({ length: 30 }, (_, at) => `${time(at)} ERROR pool exhausted\n`).join('');
  await Promise.all(['web1', 'web2'].map((name) => share(name, { 'app.log': log })));

  const prompts: string[] = [];
  /** An object is a call of the tool. */
  const replies: (string | object)[] = [];
  async function call({ prompt, system, turns, schema }: ModelRequest) {
    if (schema !== undefined) {
      return { text: JSON.stringify({ notes: [1], plan: { action: 'answer' } }), tokenCount: 1 };
    }
    prompts.push(prompt + (turns?.flatMap(({ results }) => results) ?? ''));
    const isAsked = system?.includes('into SQL') || (tools && !turns?.length);
    const reply = isAsked ? replies.shift()! : 'The pool was exhausted [1].';
    if (typeof reply === 'string') return { text: reply, tokenCount: 1 };
    return { text: '', tokenCount: 1, calls: [{ id: 'call', name: 'query', input: reply }] };
  }
  const can = 'answers questions';
  const agent = await connect('clerk', { capabilities: [{ text: can }] });
  onTestFinished(serveModel(agent, { can, models: [{ name: 'scripted', tools, call }] }));
  await until(async () => (await asker.listAgents([agent.did]))[0]?.bid !== undefined);
  asker.directory.clear();
  return { ask, prompts, replies };
}

test('a lead without tools writes a statement, may correct it once, and keeps the window', async () => {
  const { ask, prompts, replies } = await startLead(false);
  replies.push('SELECT count(pool) FROM lines', `Here it is:\n\`\`\`sql\n${sql};\n\`\`\``);
  const { text } = await ask(question, { since: time(10) });
  expect(prompts).toHaveLength(2);
  expect(prompts[1]).toContain('Binder Error');
  expect(text).toContain('failures\n40\n');
  expect(text).toContain(`ampmesh query --whole "${sql}" --since`);
  expect(text).not.toMatch(/unsupported|Nothing relevant/);

  for (const given of [['NONE'], ['SELECT a FROM lines', 'SELECT b FROM lines']]) {
    replies.push(...given);
    expect((await ask(question, { since: time(0) })).text).toContain('The pool was exhausted');
    expect(replies).toEqual([]);
  }
});

test('a lead whose queries fail gets the plain step, and its tool is whole by default', async () => {
  const { ask, prompts, replies } = await startLead(true);
  replies.push({ on: 'the pool' }, sql);
  expect((await ask(question, { since: time(0) })).text).toContain('failures\n60\n');

  replies.push({ sql }, 'unused');
  await ask(question, { since: time(0) });
  expect(replies).toEqual(['unused']);
  expect(prompts.at(-1)).toContain('failures\n60');
});
