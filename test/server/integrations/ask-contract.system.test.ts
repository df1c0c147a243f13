import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { writeAudienceFile } from '../../../apps/documents/host/audience-file.ts';
import type { DetachedProgress } from '../../../apps/jobs/detached/index.ts';
import { memberWay } from '../../../apps/launch/adapters/member-flags.ts';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import {
  type Agent,
  ask,
  composeAnswer,
  connectAgent,
  createAgentKey,
  createMemoryStore,
  openJobs,
  searchDocuments,
  serveModel,
} from '../../../client.ts';
import { batchSeparator } from '../../../protocol/connections/batch-frame.ts';
import { privacyGuarantee } from '../../../protocol/privacy/index.ts';
import { startOwner, writeFiles } from '../../apps/documents/owners.ts';
import { ampmesh, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { interfaces, type World } from './ask-interfaces.ts';

type Name = keyof typeof interfaces;

const differences: Readonly<Record<'detached' | 'uncached', readonly Name[]>> = {
  detached: ['mcp', 'a2a', 'python'],
  uncached: ['chat'],
};

const names = Object.keys(interfaces) as Name[];

const scripts = useIntegrationMesh();
const llms = useIntegrationMesh();

const rewordedCounts = { lines: 0, doing: 0 };

/** A failure now reads like an offer, and every other line like a failure. */
function rewrite(key: string, value: unknown): unknown {
  if (key === 'doing' && typeof value === 'string') {
    rewordedCounts.doing += 1;
    return 'AMP-1406 reworded';
  }
  if (key !== 'lines' || !Array.isArray(value)) return value;
  rewordedCounts.lines += 1;
  return (value as DetachedProgress['lines']).map((line) => ({
    ...line,
    text: line.text.startsWith('AMP-') ? 'offers nothing' : 'AMP-1406 reworded',
  }));
}

beforeAll(() => {
  const { send } = WebSocket.prototype;
  vi.spyOn(WebSocket.prototype, 'send').mockImplementation(function (this: WebSocket, data) {
    const isProgress = typeof data === 'string' && data.includes('"lines":');
    send.call(
      this,
      isProgress
        ? data
            .split(batchSeparator)
            .map((text) => JSON.stringify(JSON.parse(text, rewrite)))
            .join(batchSeparator)
        : data,
    );
  });
});
afterAll(() => void vi.restoreAllMocks());

async function listStored({ mesh }: World, query: string) {
  const node = mesh.nodes[0]!;
  const nodes = [{ url: node.agentUrl, token: node.token }];
  const operator = await connectAgent({ nodes, name: 'operator', key: await createAgentKey() });
  const jobs = await openJobs(operator).list().finally(operator.close);
  return jobs.filter(({ label }) => label === query);
}

describe('with scripts', () => {
  const { mesh } = scripts;
  const declined = 'When do I prune apple trees?';
  const unknown = 'Zxqv wibble kwyjibo';

  beforeAll(async () => {
    await mesh.start();
    scripts.carryJobs();
    for (const [name, can, script] of [
      ['farrier', 'Shoes horses', 'echo "run-$$"'],
      ['shy', 'Prunes apple trees', 'exit 77'],
      ['gardener', 'Garden work: lawns, hedges, weeds and fruit', 'echo winter'],
    ] as const) {
      const kind = (await memberWay.open({ can: [can], pure: true }, ['sh', '-c', script]))!;
      const agent = await mesh.attach(0, name, kind.capabilities);
      const place = { agent, store: createMemoryStore(), folder: join(mesh.folder, name) };
      scripts.atEnd(kind.serve({ ...place, note: vi.fn(), warn: vi.fn(), onDrain: vi.fn() }));
    }
  });

  test.concurrent.for(names)('cache: %s', async (name) => {
    const query = `Who shoes horses in stable ${names.indexOf(name)}?`;
    const run = async () => /run-\d+/.exec((await interfaces[name](scripts, { query })).text)![0];
    const first = await run();
    const second = await run();
    expect(first === second).toBe(!differences.uncached.includes(name));
  });

  test('without the fallback, the declined question has no answer', async () => {
    const result = await ask(await mesh.attach(0, 'asker'), { query: declined });
    expect(result.contributions).toEqual([]);
  });

  test.concurrent.for(names)('fallback: %s', async (name) => {
    // Python shares the cache of A2A.
    const outcome = await interfaces[name](scripts, { query: declined + '?'.repeat(names.indexOf(name)) });
    expect(outcome).toMatchObject({ end: 'answered', text: expect.stringContaining('winter') });
  });

  test.concurrent.for(names)('nobody offered: %s', async (name) => {
    const query = unknown + '?'.repeat(names.indexOf(name) + 1);
    expect(await interfaces[name](scripts, { query })).toMatchObject({ end: 'nobody-offered' });
    // The keepers must not go on trying.
    const states = (await listStored(scripts, query)).map(({ state }) => state);
    expect(states).toEqual(differences.detached.includes(name) ? ['cancelled'] : []);
  });
});

describe('with LLM agents', () => {
  const { mesh } = llms;
  const secret = 'zq91000';
  const calls: (ModelRequest & { readonly by: string })[] = [];
  const callsFor = (query: string) => calls.filter(({ prompt }) => prompt.includes(query));
  const partsOf = (months: number) => ({
    'parts.txt': `The third shelf holds items from Douro Works, which are covered for ${months} months.`,
  });
  let asker: Agent;
  let danaToken: string;

  /** It answers from its sources, and searches for the list of parts if it lacks that. */
  async function reply({ schema, prompt, turns = [], signal }: ModelRequest) {
    if (schema !== undefined) return { text: '{"plan":{"action":"answer"}}' };
    if (prompt.includes('Think forever')) await once(signal, 'abort');
    if (prompt.includes('capital of Japan')) return { text: 'Tokyo' };
    const seen = [prompt, ...turns.flatMap(({ results }) => results)].join('\n');
    const [, source, sentence] = /(\[\d+\]).*\n(The (?:third shelf|salary) .*)\./.exec(seen) ?? [];
    if (source !== undefined) return { text: `${sentence} ${source}.` };
    if (turns.length > 0 || !prompt.includes('valve')) return { text: 'Not found.\nMISSING: the fact' };
    return {
      text: '',
      calls: [{ id: '1', name: 'search_documents', input: { query: 'third shelf items' } }],
    };
  }

  async function connect(token: string, name: string, can?: string): Promise<Agent> {
    const capabilities = can === undefined ? [] : [{ text: can, guarantees: [privacyGuarantee] }];
    const nodes = [{ url: mesh.nodes[0]!.agentUrl, token }];
    const agent = await connectAgent({
      nodes,
      name,
      key: await createAgentKey(),
      capabilities,
      threshold: 0,
    });
    llms.atEnd(agent.close);
    // A member signs its messages, so they are reworded before that.
    const send = agent.send.bind(agent);
    vi.spyOn(agent, 'send').mockImplementation((message, ...rest) =>
      send(message.type === 'progress' ? JSON.parse(JSON.stringify(message), rewrite) : message, ...rest),
    );
    return agent;
  }

  const untilFound = (agent: Agent, text: string) =>
    until(async () =>
      (await searchDocuments(agent, text, { all: true })).passages.some((passage) =>
        passage.text.includes(text),
      ),
    );

  beforeAll(async () => {
    vi.stubEnv('AMPMESH_HOME', llms.home.AMPMESH_HOME);
    const node = await mesh.start();
    llms.carryJobs();
    asker = await mesh.attach(0, 'asker');
    const response = await fetch(`${node.httpUrl}/tokens`, {
      method: 'POST',
      headers: { authorization: `Bearer ${node.token}`, 'content-type': 'application/json' },
      body: JSON.stringify({
        name: 'dana',
        person: 'dana',
        may: ['join'],
        expiresAt: Date.now() + 3_600_000,
      }),
    });
    danaToken = JSON.parse(await response.text()).token;
    for (const [name, files, audience] of [
      [
        'safety',
        { 'report.txt': 'In the accident, a valve failed. It came from the third shelf.' },
        undefined,
      ],
      ['buying', partsOf(1), undefined],
      ['payroll', { 'pay.txt': `The salary of Ida Berg is ${secret} euros.` }, ['dana']],
    ] as const) {
      const knowledge = {
        folder: writeFiles(join(mesh.folder, name), files),
        with: audience && [...audience],
      };
      const home = join(llms.home.AMPMESH_HOME, 'agents', name);
      llms.atEnd((await startOwner(await mesh.attach(0, name), home, knowledge)).stop);
      // Without the team, the owner's token is an outsider's, and an assistant needs no admission.
      if (audience) writeAudienceFile(home, { audience }, { audience });
    }
    const can = 'Answers questions';
    for (const by of ['first', 'second', 'third']) {
      async function call(request: ModelRequest) {
        if (request.schema === undefined) calls.push({ ...request, by });
        return { ...(await reply(request)), tokenCount: 1 };
      }
      const models = [{ name: 'scripted', tools: true, call }];
      llms.atEnd(serveModel(await connect(danaToken, by, can), { can, models, budget: { callsAtOnce: 16 } }));
    }
    await untilFound(asker, 'In the accident');
    await untilFound(await connect(danaToken, 'dana'), 'The salary of Ida Berg');
  });

  test.for(names)('findings: %s', async (name) => {
    const query = 'Who made the valve that failed in the accident?';
    // The edit makes the earlier finding lapse.
    const months = 10 + names.indexOf(name);
    writeFiles(join(mesh.folder, 'buying'), partsOf(months));
    await untilFound(asker, `${months} months`);
    calls.length = 0;
    expect((await interfaces[name](llms, { query })).text).toContain(`${months} months`);
    expect(calls.splice(0)).toHaveLength(2);
    expect(composeAnswer(await ask(asker, { query })).text).toContain(`${months} months`);
    expect(calls).toHaveLength(1);
  });

  test.concurrent.for(names)('private folders: %s', async (name) => {
    const query = `What is the salary of Ida Berg${'?'.repeat(names.indexOf(name) + 1)}`;
    const outcome = await interfaces[name](llms, { query, token: danaToken });
    expect(outcome).toMatchObject({ end: 'answered', text: expect.stringContaining(secret) });
    expect(await listStored(llms, query)).toEqual([]);
    expect((await interfaces[name](llms, { query })).text).not.toContain(secret);
  });

  test.concurrent.for(names)('votes: %s', async (name) => {
    const query = `For ${name}: what is the capital of Japan?`;
    const outcome = await interfaces[name](llms, { query, vote: 3 });
    expect(outcome).toMatchObject({ end: 'answered', text: expect.stringMatching(/Tokyo.*3 votes/s) });
    expect(new Set(callsFor(query).map(({ by }) => by)).size).toBe(3);
  });

  test('the chat in the terminal votes too', async () => {
    const { child, ended } = llms.launch([...ampmesh, 'chat', '--vote', '3', '--json']);
    child.stdin.end('What is the capital of Japan?\n');
    expect(JSON.parse((await ended).stdout).answer.vote.options[0].voters).toHaveLength(3);
  });

  test.concurrent.for(names)('cancellation: %s', async (name) => {
    const query = `Think forever for ${name}.`;
    const cancel = until(() => callsFor(query).length > 0);
    expect(await interfaces[name](llms, { query, cancel })).toMatchObject({ end: 'cancelled' });
    await until(() => callsFor(query).every(({ signal }) => signal.aborted));
    const states = (await listStored(llms, query)).map(({ state }) => state);
    expect(states).toEqual(differences.detached.includes(name) ? ['cancelled'] : []);
  });

  test('the progress lines were reworded', () => {
    expect(Object.values(rewordedCounts)).not.toContain(0);
  });
});
