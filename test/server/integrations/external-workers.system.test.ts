/** Coding agents and remote A2A agents as real processes: they drain on SIGTERM, and their answers are never cached. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { beforeAll, expect, test } from 'vitest';
import {
  type Agent,
  askOrRecall,
  composeAnswer,
  createMemoryStore,
  getDone,
  requestTask,
  runFlow,
} from '../../../client.ts';
import { ampmesh, fromRoot, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';

const { mesh, home, launch, serve } = useIntegrationMesh();
let asker: Agent;

beforeAll(async () => {
  asker = await mesh.attach(await mesh.start(), 'asker');
});

async function startWorker(name: string, ...flags: string[]) {
  const worker = launch([...ampmesh, 'agent', 'run', '--name', name, ...flags]);
  const { did } = await untilAble(asker, `${name}-0`);
  const options = { answers: createMemoryStore(), only: [did], firstOfferMs: 30_000, quietMs: 20 };
  return {
    ...worker,
    did,
    ask: async (query: string) => composeAnswer(await askOrRecall(asker, { query, ...options })).text,
    async terminate() {
      worker.child.kill('SIGTERM');
      await until(() => worker.said.stderr.includes('Finishing'));
    },
  };
}

test('a coding agent makes a new patch after a commit, and finishes its task after SIGTERM', async () => {
  const repo = join(mesh.folder, 'shop');
  const git = (args: string) => execFileSync('git', args.split(' '), { cwd: repo, env: home });
  function commit(file: string, text: string): void {
    writeFileSync(join(repo, file), text);
    git('add .');
    git('-c user.name=A -c user.email=a@a.invalid commit -qm change');
  }
  mkdirSync(repo);
  git('init -qb main');
  commit('old.txt', 'old\n');
  const program = `"${process.execPath}" "${fromRoot('test/server/integrations/stand-in-coder.ts')}"`;
  const coder = await startWorker('coder', '--acp', program, '--repo', repo, '--can', 'Changes code');
  const head = () => String(git('rev-parse HEAD')).slice(0, 12);
  expect(await coder.ask('Change code')).toContain(head());
  commit('new.txt', 'committed meanwhile\n');
  expect(await coder.ask('Change code')).toContain(head());

  const { approvals } = mesh.nodes[0]!.peer;
  const running = requestTask(asker, coder.did, 'Please delete old.txt');
  await until(() => approvals.list().length > 0);
  await coder.terminate();
  approvals.answer(approvals.list()[0]!.id, { verdict: 'approve' });
  expect(JSON.stringify((await running).content)).toContain('deleted file mode');
  expect((await coder.ended).code).toBe(0);
});

test('a remote A2A agent is asked every time, and its running task survives SIGTERM', async () => {
  let callCount = 0;
  let release = Promise.resolve();
  const url: string = await serve(async (request, response) => {
    const send = (body: object) =>
      response.setHeader('content-type', 'application/json').end(JSON.stringify(body));
    const supportedInterfaces = [{ url, protocolBinding: 'JSONRPC', protocolVersion: '1.0' }];
    if (request.method === 'GET') {
      return send({ name: 'CI', supportedInterfaces, skills: [{ description: 'Checks the build' }] });
    }
    const { id } = (await json(request)) as { id: number };
    const artifacts = [{ artifactId: 'a', parts: [{ text: `Check ${++callCount}` }] }];
    await release;
    const task = { id: `t${callCount}`, status: { state: 'TASK_STATE_COMPLETED' }, artifacts };
    return send({ jsonrpc: '2.0', id, result: { task } });
  });
  const remote = await startWorker('remote', '--a2a', url);
  expect(await remote.ask('Is the build green?')).toBe('Check 1');
  expect(await remote.ask('Is the build green?')).toBe('Check 2');

  const held = Promise.withResolvers<void>();
  release = held.promise;
  const running = requestTask(asker, remote.did, 'Check the build');
  await until(() => callCount === 3);
  await remote.terminate();
  held.resolve();
  expect([(await running).content, (await remote.ended).code, callCount]).toEqual(['Check 3', 0, 3]);
});

test('`queue add --parse` keeps every digit of long ids', async () => {
  const ids = ['4820117365509923417', '4820117365509923418'];
  writeFileSync(join(mesh.folder, 'orders.jsonl'), ids.map((id) => `{"order": ${id}}\n`).join(''));
  launch([...ampmesh, 'queue', 'serve', 'orders', '--', 'cat']);
  const add = launch([...ampmesh, 'queue', 'add', 'orders', '--from', 'orders.jsonl', '--parse', '--wait']);
  const { code, stdout } = await add.ended;
  expect([code, stdout.match(/\d{19}/g)]).toEqual([0, ids]);
});

test('`queue add` adds a value once with --unique, and refuses a known id with another value', async () => {
  const add = (...args: string[]) => launch([...ampmesh, 'queue', 'add', 'refunds', ...args]).ended;
  const first = await add('a', 'b', '--unique');
  const second = await add('b', 'c', '--unique');
  expect(new Set(`${first.stdout}${second.stdout}`.trim().split('\n')).size).toBe(3);
  const codes = [];
  for (const value of ['A', 'A', 'B']) codes.push((await add(value, '--id', 'one')).code);
  expect(codes).toEqual([0, 0, 1]);
});

test('a command runs for a question that names it, and for any other only with --read-only', async () => {
  const payer = await startWorker('payer', '--can', 'Pays refunds', '--', 'echo', 'paid');
  const ask = (query: string) => askOrRecall(asker, { query, answers: createMemoryStore() });
  await expect(ask('Who pays refunds?')).rejects.toThrow(/AMP-1406.*--agent payer-0/);
  expect(await payer.ask('Pay')).toBe('paid');
  expect((await requestTask(asker, payer.did, 'Pay')).content).toBe('paid');

  await startWorker('clock', '--can', 'Tells the time', '--read-only', '--', 'echo', 'noon');
  expect(composeAnswer(await ask('Who tells the time?')).text).toBe('noon');
});

test('a payment that a kill interrupts is not repeated, and the workflow undoes it', async () => {
  const log = join(mesh.folder, 'payments.txt');
  const script = `if grep -q Revoke; then echo revoked >> ${log}; else echo paid >> ${log}; sleep 600; fi; echo done`;
  const flags = ['--can', 'Transfers salaries', '--', 'sh', '-c', script];
  const killed = await startWorker('bank', ...flags);
  const running = runFlow(asker, {
    steps: { pay: { ask: 'Transfer', who: killed.did, undo: 'Revoke', with: [] } },
  });
  const failed = expect(running).rejects.toThrow('The outcome is unknown');
  await until(() => existsSync(log) && readFileSync(log, 'utf8') !== '');
  killed.child.kill('SIGKILL');
  await killed.ended;
  await startWorker('bank', ...flags);
  await failed;
  expect(readFileSync(log, 'utf8')).toBe('paid\nrevoked\n');
});

test('with --idempotent, an interrupted payment runs again', async () => {
  const mark = join(mesh.folder, 'paid-once');
  const flags = [
    '--can',
    'Pays rent',
    '--idempotent',
    '--',
    'sh',
    '-c',
    `[ -e ${mark} ] || { touch ${mark}; sleep 600; }; echo done`,
  ];
  const killed = await startWorker('landlord', ...flags);
  const running = runFlow(asker, { steps: { pay: { ask: 'Pay', who: killed.did, does: 'pay' } } });
  await until(() => existsSync(mark));
  killed.child.kill('SIGKILL');
  await killed.ended;
  await startWorker('landlord', ...flags);
  expect((await running).output).toBe('done');
});

test('removing --pure ends the reuse of cached answers', async () => {
  const flags = ['--can', 'Tells the status', '--', 'sh', '-c', 'echo Process $$'];
  const pure = await startWorker('status', '--pure', ...flags);
  const cached = await pure.ask('What is the status?');
  expect(await pure.ask('What is the status?')).toBe(cached);
  const readVersions = async () => (await asker.listAgents([pure.did]))[0]!.versions?.join();
  const before = await readVersions();
  pure.child.kill('SIGKILL');
  await pure.ended;
  await startWorker('status', ...flags);
  await until(async () => (await readVersions()) !== before);
  expect(await pure.ask('What is the status?')).not.toBe(cached);
});

test('a command receives the earlier turns of a follow-up', async () => {
  const echo = await startWorker('echo', '--can', 'Repeats its input', '--', 'sh', '-c', 'echo Got; cat');
  const conversation = [{ role: 'user', text: 'Who won in 1966?' }] as const;
  const asked = { query: 'And before?', conversation, only: [echo.did], answers: createMemoryStore() };
  expect(composeAnswer(await askOrRecall(asker, asked)).text).toContain(JSON.stringify(conversation));
});

test.for([
  [
    'a question',
    (did: string) => askOrRecall(asker, { query: 'Pay', only: [did as never], answers: createMemoryStore() }),
  ],
  [
    'a workflow step without `does`',
    (did: string) => runFlow(asker, { steps: { pay: { ask: 'Pay', who: did } } }),
  ],
  ['getDone', (did: string) => getDone(asker, [did as never], 'Pay')],
] as const)('a command that a kill interrupts is not repeated for %s', async ([way, start]) => {
  const name = `wages${way.length}`;
  const log = join(mesh.folder, name);
  const flags = [
    '--can',
    'Pays wages',
    '--',
    'sh',
    '-c',
    `[ -e ${log} ] || first=1; echo paid >> ${log}; [ -z $first ] || sleep 600; echo done`,
  ];
  const killed = await startWorker(name, ...flags);
  const ended = Promise.allSettled([start(killed.did)]);

  await until(() => existsSync(log));
  killed.child.kill('SIGKILL');
  await killed.ended;
  await startWorker(name, ...flags);
  await ended;
  expect(readFileSync(log, 'utf8')).toBe('paid\n');
});
