/** Downloads of the embedding model, from a hub that the test runs on loopback. */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect, type Server } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { sentenceModels } from '../../../node/adapters/embedders/index.ts';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

const mesh = nodesInProcess();
afterAll(() => mesh.stop());
const model = { ...sentenceModels.auto, weightsSha256: hash('sha256', 'weights') };

async function startHub(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const home = mkdtempSync(join(mesh.folder, 'home-'));
  vi.stubEnv('HF_ENDPOINT', `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  vi.stubEnv('AMPMESH_HOME', home);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    server.close().closeAllConnections();
  });
  return home;
}

test('callers that start together download each file once, with progress', async () => {
  const requested: string[] = [];
  const home = await startHub(({ url }, response) => {
    requested.push(url!);
    response.end(url!.endsWith('.json') ? '{}' : 'weights');
  });
  const onProgress = vi.fn();
  const [folder] = await Promise.all([1, 2, 3].map(() => fetchModelFiles(model, { home, onProgress })));
  expect(readFileSync(join(folder!, model.weights), 'utf8')).toBe('weights');
  expect(onProgress.mock.calls).toEqual([[{ model: model.name, bytes: 7, totalBytes: 7 }]]);
  expect(await fetchModelFiles(model, { home: 'unused', modelsFolder: folder })).toBe(folder);
  await expect(fetchModelFiles(model, { home, modelsFolder: home })).rejects.toMatchObject({
    code: 'AMP-1690',
  });
  expect(requested).toHaveLength(4);
});

test('HTTPS_PROXY carries every download, unless NO_PROXY names the hub', async () => {
  const file = join(mesh.folder, 'hub.pem');
  const subject = ['-subj', '/CN=hub', '-addext', 'subjectAltName=DNS:localhost', '-nodes'];
  execFileSync('openssl', ['req', '-x509', '-newkey', 'ed25519', ...subject, '-keyout', file, '-out', file], {
    stdio: 'ignore',
  });
  const pem = readFileSync(file, 'utf8');
  const trusted = getCACertificates();
  setDefaultCACertificates([pem]);
  const hub = createTlsServer({ key: pem, cert: pem }, ({ url }, response) =>
    response.end(url!.endsWith('.json') ? '{}' : 'weights'),
  );
  const tunnels: string[] = [];
  const proxy = createServer().on('connect', ({ url }, client) => {
    tunnels.push(url!);
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(client, connect(portOf(hub), '127.0.0.1'), client, () => undefined);
  });
  const portOf = (server: Server) => (server.address() as AddressInfo).port;
  for (const server of [hub, proxy]) await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    setDefaultCACertificates(trusted);
    for (const server of [hub, proxy]) server.close().closeAllConnections();
  });
  for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) vi.stubEnv(name, undefined);
  vi.stubEnv('HTTPS_PROXY', `http://127.0.0.1:${portOf(proxy)}`);
  vi.stubEnv('HF_ENDPOINT', `https://localhost:${portOf(hub)}`);
  await fetchModelFiles(model, { home: join(mesh.folder, 'proxied') });
  expect(new Set(tunnels.splice(0))).toEqual(new Set([`localhost:${portOf(hub)}`]));
  vi.stubEnv('NO_PROXY', 'localhost');
  await fetchModelFiles(model, { home: join(mesh.folder, 'direct') });
  expect(tunnels).toEqual([]);
});

test.each([
  ['damaged weights', (url: string) => (url.endsWith('.json') ? '{}' : 'wei'), /model_quantized/],
  ['the login form of a captive portal', () => '<html>Log in</html>', /json/],
])('%s never enter the cache', async (_, bodyOf, absent) => {
  const home = await startHub(({ url }, response) => response.end(bodyOf(url!)));
  await expect(fetchModelFiles(model, { home })).rejects.toMatchObject({ code: 'AMP-1690' });
  expect(readdirSync(home, { recursive: true }).join()).not.toMatch(absent);
});

test('with a silent hub a node starts, finds agents by words and examples, and stops', async () => {
  let isWaiting = false;
  await startHub(() => {
    isWaiting = true;
  });
  const node = await mesh.start({ embedder: 'auto' });
  await until(() => isWaiting);
  const asker = await mesh.attach(0, 'asker');
  const bank = await mesh.attach(0, 'bank', [{ text: 'Reception', examples: ['freeze my credit card'] }]);
  const found = await asker.query('discover', 'please freeze the card');
  expect(found).toMatchObject({
    items: [{ hits: [{ agent: bank.did, isFit: true }] }],
    explain: { space: 'words-2' },
  });
  await node.stop();
});
