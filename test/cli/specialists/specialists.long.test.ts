/** `agent serve --propose` in a stream of requests. The requests are model-written, and no threshold was chosen on them. */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import * as z from 'zod';
import {
  type AskInit,
  ask,
  composeAnswer,
  createAgentKey,
  defineAgent,
  defineSkill,
  rateAnswer,
  startAgents,
} from '../../../client.ts';
import { ampmesh, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { startModelServer } from '../../harness/model-server.ts';

const world = useIntegrationMesh();
const { mesh, launch } = world;

const printers = [
  'The printer on the second floor has a paper jam',
  'How do I print on both sides?',
  'Where can I get new toner for the laser printer?',
  'My print job is stuck in the queue',
  'Install the printer driver on a Mac',
  'Why does the printer leave streaks on the page?',
  'Can guests print from their phones?',
  'The colour printer is offline again',
  'How do I scan to email on the big printer?',
  'Printing a PDF gives blank pages',
  'Which printer takes A3 paper?',
  'The label printer does not feed',
  'Make the hallway printer my default',
  'The copier asks for a PIN before printing',
];
const customs = [
  'Which customs forms does a shipment to Norway need?',
  'How much import duty is due on bicycles?',
  'Find the tariff code for steel screws',
  'Our parcel is held at customs',
  'Who pays customs duties under DDP?',
  'Do we need an export declaration for samples?',
  'How is the customs value of imported goods calculated?',
  'Can we reclaim import duty on returned goods?',
  'Does Swiss customs want a certificate of origin?',
  'How long does customs clearance take in Rotterdam?',
  'What is the import tariff on coffee from Brazil?',
  'Correct a wrong customs declaration',
  'Temporary import of tools for a trade fair without duty',
  'Do we need a customs broker for exports to Canada?',
];
const salaries = Array.from({ length: 12 }, (_, at) => `What is the salary of employee ${at}?`);
const scattered = readFileSync('test/data/agent-search/unseen/queries.jsonl', 'utf8')
  .trim()
  .split('\n')
  .map((line): string => JSON.parse(line).query);

async function run(...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await launch([...ampmesh, ...words], {
    AMPMESH_TOKEN: mesh.nodes[0]!.token,
  }).ended;
  expect(code, stderr).toBe(0);
  return stdout;
}

async function listApprovals(): Promise<{ id: string; question: string }[]> {
  return (await run('approvals', '--json'))
    .split('\n')
    .filter(Boolean)
    .flatMap((line) => JSON.parse(line));
}

test('two uncovered subjects give two proposals, which answer once approved, and are proposed for removal when unused', async () => {
  const draftPrompts: string[] = [];
  const llm = await startModelServer({
    scripts: {
      scripted(prompt) {
        const text = JSON.stringify(prompt);
        if (!text.includes('Define an AI agent')) {
          return { text: /Sign as (\w+)/.exec(text)?.[1] ?? 'Unknown.' };
        }

        draftPrompts.push(text);
        const name = text.includes('paper jam') ? 'printers' : 'customs';
        return {
          text: JSON.stringify({
            name,
            can: `Helps with ${name}`,
            instructions: `Sign as ${name}.`,
            tools: ['clerk/duty'],
          }),
        };
      },
    },
  });
  world.atEnd(llm.stop);
  const { agentUrl: url, agentToken: token } = await mesh.start();
  const asker = await mesh.attach(0, 'asker');
  const at = (path: string) => join(mesh.folder, path);

  for (const folder of ['agents', 'manuals']) mkdirSync(at(folder));
  writeFileSync(
    at('agents/poet.yaml'),
    `can: Writes limericks\nserve: { max: 0 }\nmodel: { url: "${llm.url}", name: scripted }`,
  );
  writeFileSync(
    at('manuals/printer.md'),
    'If the printer on the second floor has a paper jam, open its tray.',
  );
  writeFileSync(
    at('cases.yaml'),
    JSON.stringify(printers.slice(1, 3).map((printer) => ({ ask: printer, expect: 'printers' }))),
  );
  launch([...ampmesh, 'share', 'manuals', '--open', '--name', 'manuals'], { AMPMESH_EMBEDDER: 'builtin' });
  const duty = defineSkill({
    name: 'duty',
    description: 'Looks up customs duty and import tariffs',
    input: z.object({ code: z.number(), value: z.number() }),
    readOnly: true,
  });
  const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
  const [clerk] = await startAgents(
    [defineAgent({ name: 'clerk', skills: [duty.handle(() => 'No idea.')] })],
    { connect },
  );
  world.atEnd(() => clerk!.stop(0));
  await untilAble(asker, 'manuals-0');

  async function serve(...flags: string[]) {
    const { child, said, ended } = launch([
      ...ampmesh,
      'agent',
      'serve',
      'agents',
      '--cases',
      'cases.yaml',
      ...flags,
    ]);
    await expect.poll(() => said.stderr).toContain('poet:');
    return { said, stop: () => Promise.all([child.kill(), ended]) };
  }

  /** Whoever answers before the specialists exist is of no use. */
  async function request(query: string, more: Partial<AskInit> = {}): Promise<string> {
    const result = await ask(asker, { query, firstOfferMs: 1_500, quietMs: 0, ...more }).catch((error) => {
      expect(error).toMatchObject({ code: 'AMP-1406' });
    });
    if (result) await rateAnswer(asker, result, 0);
    return result ? 'rated' : 'unmet';
  }

  const first = await serve();
  const fates = await Promise.all(salaries.map((query) => request(query, { isPrivate: true })));
  for (let round = 0; round < 4; round++) {
    const batch = [...scattered, ...printers, ...customs].filter((_, place) => place % 4 === round);
    fates.push(...(await Promise.all(batch.map((query) => request(query)))));
  }
  expect(new Set(fates)).toEqual(new Set(['rated', 'unmet']));
  await expect.poll(() => first.said.stderr).toMatch(/(Start the specialist.*){2}/s);
  await first.stop();

  expect(readdirSync(at('agents'))).toEqual(['customs.yaml.proposed', 'poet.yaml', 'printers.yaml.proposed']);
  expect(parse(readFileSync(at('agents/customs.yaml.proposed'), 'utf8')).instructions).toContain(
    'clerk/duty',
  );
  expect(draftPrompts.join()).not.toMatch(/both sides|new toner|salary of/);

  const second = await serve('--unused', '5s');
  await expect.poll(listApprovals).toHaveLength(2);
  const approvals = await listApprovals();
  const shown = await run(
    'approvals',
    'show',
    approvals.find(({ question }) => question.includes('printers'))!.id,
  );
  expect(shown).toMatch(/^(?=.*Right on 2 of 2.*instructions: 0)(?=.*manuals-0)/s);

  for (const { id } of approvals) await run('approvals', 'approve', id);
  for (const name of ['printers-0', 'customs-0']) await untilAble(asker, name);
  const fresh = { printers: 'The printer shows error 49', customs: 'Is there customs duty on books?' };
  for (const [name, query] of Object.entries(fresh)) {
    expect(composeAnswer(await ask(asker, { query, offerWindowMs: 3_000 })).body).toContain(name);
  }

  await expect.poll(() => second.said.stderr).toContain('Remove the specialist customs');
  await run(
    'approvals',
    'approve',
    (await listApprovals()).find(({ question }) => question.includes('customs'))!.id,
  );
  await expect
    .poll(() => readdirSync(at('agents')))
    .toEqual(['customs.yaml.removed', 'poet.yaml', 'printers.yaml']);
  await second.stop();
  expect(draftPrompts).toHaveLength(2);
});
