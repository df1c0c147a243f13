/** Everyday operations on a real node: TLS, bulk changes to queues, and agents that commands leave behind. */
import { execFile, execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openMemory, type SpaceId } from '../../../client.ts';
import type { MeshEvent } from '../../../node/runtime/core/index.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import { bin } from '../../harness/command.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

const mesh = nodesInProcess();
const tlsCert = join(mesh.folder, 'cert.pem');
const tlsKey = join(mesh.folder, 'key.pem');
let node: RunningNode;

beforeAll(async () => {
  const subject = ['-subj', '/CN=test', '-addext', 'subjectAltName=IP:127.0.0.1'];
  const request = ['req', '-x509', '-newkey', 'ed25519', '-nodes', '-out', tlsCert, '-keyout', tlsKey];
  execFileSync('openssl', [...request, ...subject], { stdio: 'ignore' });
  node = await mesh.start({ tlsCert, tlsKey });
});
afterAll(() => mesh.stop());

function ampmesh(
  args: readonly string[],
  more: NodeJS.ProcessEnv = {},
): Promise<{ code: unknown; out: string; err: string }> {
  const env = {
    ...process.env,
    AMPMESH_HOME: mesh.folder,
    AMPMESH_NODE: node.httpUrl,
    AMPMESH_TOKEN: node.token,
    ...more,
  };
  return new Promise((resolve) =>
    execFile(process.execPath, [bin, ...args], { env }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, out, err }),
    ),
  );
}

test.each([[['agents']], [['discover', 'pianos']]])(
  '%j works over TLS, and names a certificate that it does not trust',
  async (args) => {
    const AMPMESH_NODE = node.httpUrl.replace('http', 'https');
    expect(await ampmesh(args, { AMPMESH_NODE, NODE_EXTRA_CA_CERTS: tlsCert })).toMatchObject({ code: 0 });
    expect(await ampmesh(args, { AMPMESH_NODE })).toMatchObject({
      code: 3,
      err: expect.stringMatching(/DEPTH_ZERO_SELF_SIGNED_CERT.*Turn on TLS/),
    });
  },
);

test('a node does not start with a key that is not PEM', async () => {
  await expect(mesh.start({ tlsCert, tlsKey: tlsCert })).rejects.toMatchObject({ code: 'AMP-1501' });
});

test('tasks are cancelled, purged and deleted in bulk, and the commands leave no agent behind', async () => {
  const worker = await mesh.attach(0, 'other');
  await worker.queue('q').add('not mine');
  const list = join(mesh.folder, 'tasks.txt');
  writeFileSync(list, 'x\n'.repeat(1_200));
  const asAgent = { AMPMESH_TOKEN: node.agentToken };
  expect(await ampmesh(['queue', 'add', 'q', '--from', list], asAgent)).toMatchObject({ code: 0 });
  expect((await ampmesh(['queue', 'cancel', 'q', '--all', '--json'], asAgent)).out).toBe(
    '{"cancelled":1200}\n',
  );
  expect((await ampmesh(['queue', 'purge', 'q', '--json'], asAgent)).out).toBe('{"deleted":1200}\n');
  expect((await ampmesh(['queue', 'delete', 'q'], asAgent)).err).toContain('AMP-1212');
  expect(await worker.queue('q').stats()).toMatchObject({ waiting: 1, cancelled: 0 });
  await worker.queue('q').configure({ tries: 9 });
  expect(await ampmesh(['queue', 'delete', 'q'])).toMatchObject({ code: 0 });
  await until(() => node.peer.keeping.listStats().length === 0);
  expect((await worker.listAgents()).map(({ name }) => name)).toEqual(['other']);
});

test('a list beyond the limit is refused before any of it is stored', async () => {
  const list = join(mesh.folder, 'too-many.txt');
  writeFileSync(list, 'x\n'.repeat(500_001));
  expect(await ampmesh(['queue', 'add', 'big', '--from', list])).toMatchObject({
    out: '',
    err: expect.stringContaining('AMP-2005'),
  });
  expect(node.peer.keeping.listStats()).toEqual([]);
});

test('a node that never had an agent holds a copy of the commons', async () => {
  await openMemory(await mesh.attach(0, 'author'), 'commons').claim({
    type: 'hypothesis',
    text: 'replicated',
  });
  const other = await mesh.start();
  await until(() => (other.peer.memory.space('commons' as SpaceId)?.replica.heads().length ?? 0) > 0);
  const env = { AMPMESH_NODE: other.httpUrl, AMPMESH_TOKEN: other.token };
  expect((await ampmesh(['graph', 'query', '--space', 'commons'], env)).out).toContain('replicated');
});

test('a node that lacks edits of the commons says so', async () => {
  const commons = node.peer.memory.space('commons' as SpaceId)!;
  const head = commons.replica.heads()[0]!;
  const heads = [{ ...head, seq: head.seq + 500 }];
  const summary = { kind: 'heads', space: 'commons', buckets: [], heads, isReply: true } as const;
  commons.give({ type: 'summary-received', summary, from: mesh.nodes.at(-1)!.did });
  const [query, doctor] = await Promise.all([ampmesh(['graph', 'query']), ampmesh(['doctor'])]);
  expect(query.err).toContain('lacks 500 edits');
  expect(doctor.out).toMatch(/lacks\s500\sedits/);
});

test('the log and the list of agents show names beside DIDs', async () => {
  const events: MeshEvent[] = [];
  const other = mesh.nodes.at(-1)!;
  await mesh.start({ name: 'late', onEvent: (event) => events.push(event) });
  await until(() => events.some(({ kind, name }) => kind === 'peer-named' && name === 'n2'));
  await other.stop();
  await until(() => events.some(({ kind, peerName }) => kind === 'peer-down' && peerName === 'n2'));
  expect((await ampmesh(['agents'])).out).toMatch(/author.* n0 …/);
});
