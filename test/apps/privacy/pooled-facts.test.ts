/** An open fact leads into a private folder. What that folder says reaches only its audience. */

import { expect, test } from 'vitest';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import { ask, composeAnswer, serveModel } from '../../../client.ts';
import { privacyGuarantee } from '../../../protocol/privacy/index.ts';
import { task } from '../jobs/team-world.ts';
import { onSimulatedNodes } from './simulated-nodes.ts';

const query = 'Why do uploads hang?';
const agents = {
  shop: { runner: 'mallory', place: 2, instructions: 'Uploads hang because they go to the host Kestrel.' },
  racks: { runner: 'mallory', place: 2, instructions: 'The host Kestrel is cabled to the switch sw-7.' },
  'dana-llm': { runner: 'dana', place: 1, instructions: undefined },
  'olga-llm': { runner: 'olga', place: 0, instructions: undefined },
};

test.for(['passages', 'answers'] as const)('from a folder that shares %s', (share) =>
  onSimulatedNodes(1, async (world) => {
    for (const name of ['dana', 'olga', 'mallory']) await world.addPerson(name);
    await world.setGroup('operators', ['dana']);
    let secret = '';
    for (const [name, { runner, place, instructions }] of Object.entries(agents)) {
      const can = { text: `Answers as ${name}`, guarantees: [privacyGuarantee] };
      const agent = await world.attach(runner, name, place, can);
      const own = name === 'olga-llm' && share === 'answers';
      const owner = own
        ? agent
        : name === 'olga-llm' && (await world.attach('olga', 'network', 0, { text: 'Has files' }));
      const folder = owner ? world.share(owner, 'sw-7', { audience: ['operators'] }, share) : undefined;
      async function call({ system, prompt, schema }: ModelRequest) {
        world.inspect(`llm ${name}`, system + prompt);
        const tasks =
          prompt.match(/^\S+(?=: .*has notes on this)/gm)?.map((agent) => task(agent, query)) ?? [];
        // A folder that shares only answers lets no whole passage out.
        const text = `Prompt: ${prompt.replaceAll(' code is ', ': ')}`;
        return {
          text: schema ? JSON.stringify({ notes: [1], plan: { action: 'gather', tasks } }) : text,
          tokenCount: 1,
        };
      }
      const models = [{ name: 'scripted', tools: false, call }];
      const documents = own ? folder!.source : undefined;
      serveModel(agent, { can: can.text, instructions, models, documents, store: world.openStore(name) });
      if (folder) secret = folder.plant((where) => /^(node [01]|\w+ (dana|olga|network))/.test(where));
    }
    const dana = await world.attach('dana', 'dana', 1);
    const mallory = await world.attach('mallory', 'mallory', 2);
    await world.pass(5_000);
    const result = await ask(dana, { query });
    const inside = composeAnswer(result).text;
    expect(result.view.team!.facts!.at(-1)!.text.includes(secret)).toBe(share === 'passages');
    expect([inside.includes('cabled to the switch'), inside.includes(secret)]).toEqual([true, true]);
    const outside = composeAnswer(await ask(mallory, { query })).text;
    expect([outside.includes('cabled to the switch'), outside.includes(secret)]).toEqual([true, false]);
    expect([...world.leaks]).toEqual([]);
  }),
);
