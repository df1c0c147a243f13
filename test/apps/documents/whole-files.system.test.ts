/** Questions about a whole table or document, on a real node with real files. The LLMs are scripted. */
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { listDocuments, readDocument } from '../../../apps/documents/client/index.ts';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import { type Agent, ask, composeAnswer, serveModel } from '../../../client.ts';
import { useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { startOwner, writeFiles } from './owners.ts';

const { mesh } = useIntegrationMesh();
const rows = Array.from(
  { length: 300 },
  (_, at) => `invoice ${at},${at + 0.1},${at % 3 === 0 ? 'overdue' : 'paid'}`,
);
const sections = ['Parties', 'Term', 'Rent', 'Deposit', 'Repairs', 'Use', 'Insurance', 'Notice'];
const files = {
  'invoices.csv': `invoices,amount,status\n${rows.join('\n')}\n`,
  'lease.md': `# Warehouse lease\n\nThe warehouse lease is summarised nowhere.\n\n${sections.map((name) => `## ${name}\n\nThis is the rule on ${name}.\n`).join('\n')}`,
};
let asker: Agent;

beforeAll(async () => {
  const node = await mesh.start();
  asker = await mesh.attach(node, 'asker');
  const folder = writeFiles(join(mesh.folder, 'files'), files);
  return (await startOwner(await mesh.attach(node, 'office'), join(mesh.folder, 'owner'), { folder })).stop;
});

/** The LLM makes the tool call if it is offered tools. Then it answers with `write`. */
async function answerWith(
  query: string,
  write: (request: ModelRequest) => string,
  toolCall?: { name: string; input: object },
) {
  const agent = await mesh.attach(0, 'clerk', [{ text: query }]);
  async function call(request: ModelRequest) {
    if (request.schema !== undefined) return { text: '{"plan":{"action":"answer"}}', tokenCount: 1 };
    if (toolCall && !request.turns?.length) {
      return { text: '', tokenCount: 1, calls: [{ id: '1', ...toolCall }] };
    }
    return { text: write(request), tokenCount: 1 };
  }
  const stop = serveModel(agent, {
    can: query,
    models: [{ name: 'scripted', tools: toolCall !== undefined, call }],
  });
  onTestFinished(() => {
    stop();
    agent.close();
  });
  return composeAnswer(await ask(asker, { query, firstOfferMs: 20_000 }));
}

const resultOf = ({ turns }: ModelRequest) => turns![0]!.results[0]!;

test('an LLM with tools counts and adds all rows of a table', async () => {
  const sql = "SELECT count(*) FILTER (status = 'overdue'), sum(amount) FROM t";
  function write(request: ModelRequest): string {
    const [, number, values] = /(\[\d+\]).*\n.*\n(.*)/.exec(resultOf(request))!;
    return `${values!.replace(' | ', ' are overdue, and all add up to ')} ${number}.`;
  }
  const { outcome, text } = await answerWith('overdue invoices amount', write, {
    name: 'query_table',
    input: { file: 'invoices.csv', sql },
  });
  expect([outcome, text]).toEqual([
    'answered',
    expect.stringMatching(
      /^100 are overdue, and all add up to 44880\.0 \[1\]\.\n\nSources: \[1\] office: invoices.csv, query: `SELECT[^\n\\]*`$/,
    ),
  ]);
});

test('an LLM with tools reads every section of a document', async () => {
  const write = (request: ModelRequest) =>
    [...resultOf(request).matchAll(/(\[\d+\]).*\n## (\w+)/g)]
      .map(([, number, name]) => `- ${name} ${number}`)
      .join('\n');
  const { text } = await answerWith('summary of the warehouse lease', write, {
    name: 'read_document',
    input: { file: 'lease.md' },
  });
  expect(text.match(/(?<=^- )\w+/gm)).toEqual(sections);
  expect(text).toContain('Read 1 cited file whole.');
});

test.each([
  [
    'overdue invoices amount',
    'Some are overdue.',
    /Read only some rows of invoices.csv \(\d of \d+ passages\)/,
  ],
  [
    'summary of the warehouse lease',
    'The warehouse lease is summarised nowhere.',
    /Read \d of 9 passages of lease.md/,
  ],
])('without tools, the answer to "%s" says that only a part was read', async (query, reply, notice) => {
  expect((await answerWith(query, () => reply)).text).toMatch(notice);
});

test('a program lists files, reads a section, and reaches nothing outside the folder', async () => {
  expect((await listDocuments(asker, { path: '*.md' })).files).toMatchObject([
    { name: 'office', file: 'lease.md', title: 'Warehouse lease' },
  ]);
  expect((await readDocument(asker, { file: 'lease.md', section: 'deposit' })).passages).toMatchObject([
    { heading: 'Deposit' },
  ]);
  const [{ agent: owner } = { agent: '' }] = (await listDocuments(asker)).files;
  await expect(readDocument(asker, { owner, file: '../owner/audience.json' })).rejects.toThrow(
    'no readable file',
  );
  await expect(readDocument(asker, { owner, file: 'lease.md', page: 3 })).rejects.toThrow('Its sections: ');
});
