/** Uses every feature of an installed `ampmesh` that loads a file, a program or a library only when it is needed. */
import { execFile } from 'node:child_process';
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import { fetchModelFiles } from '../../node/adapters/embedders/model-files.ts';
import { sentenceModels } from '../../node/adapters/embedders/sentence-model.ts';
import { drawPdf, drawText } from '../apps/documents/sample-files.ts';
import { startModelServer } from '../harness/model-server.ts';
import { callLine } from '../harness/obedient-model.ts';
import { ServiceMachine } from '../harness/service-machine.ts';

const company = join(import.meta.dirname, '../../examples/company');

/** @param installed the folder of the package */
export async function expectOnDemandFeatures(installed: string): Promise<void> {
  await expectImportsLoad(installed);
  const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-installed-')));
  const llm = await startModelServer();
  onTestFinished(async () => {
    await Promise.all([machine.try('down'), llm.stop()]);
    rmSync(machine.home, { recursive: true, force: true });
  });
  machine.command = join(installed, 'cli/ampmesh.js');
  machine.env.AMPMESH_EMBEDDER = 'auto';
  machine.env.AMPMESH_EMBEDDER_MODELS_FOLDER = await fetchModelFiles(sentenceModels.auto, {
    home: process.env.AMPMESH_HOME!,
  });
  for (const file of ['finance/bank.eml', 'finance/sales-2026.xlsx', 'legal/amendment-brindlemoor.docx']) {
    cpSync(join(company, file), join(machine.home, 'files', file));
  }
  machine.write('files/page.html', '<h1>Canteen</h1><p>The canteen opens at noon.</p>');
  machine.write('files/orders.csv', 'item,amount\npump,40\nvalve,2\n');
  // Japanese text needs the character maps.
  machine.write('files/tokyo.pdf', drawPdf([[drawText(50, 60, '東京の倉庫')]]));
  await machine.run(
    'up',
    '--detach',
    '--address',
    '127.0.0.1',
    '--set',
    'port=0',
    '--set',
    'listen=/ip4/127.0.0.1/tcp/0',
  );
  await machine.run('add', 'files');
  const { summary } = await machine.untilPart(
    'files',
    (part) => /from 6 files/.test(part.summary ?? '') && !part.summary?.includes('by words'),
  );
  expect(summary).not.toContain('not read');
  expect(await machine.run('read', 'files/tokyo.pdf')).toContain('東京の倉庫');
  await machine.untilOutput(/noon/, 'search', 'When can I have lunch in the canteen?');

  const { httpUrl } = (await machine.status()).service!.node;
  const page = await (await fetch(httpUrl!)).text();
  expect(page).toContain('<script');
  const token = readFileSync(join(machine.home, '.ampmesh/node/agent-token'), 'utf8').trim();
  const headers = {
    authorization: `Bearer ${token}`,
    'content-type': 'application/json',
    accept: 'application/json, text/event-stream',
  };
  const listing = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'tools/list' });
  expect(await (await fetch(`${httpUrl}/mcp`, { method: 'POST', headers, body: listing })).text()).toContain(
    'search_documents',
  );
  for (const path of ['/v1/models', '/.well-known/agent-card.json']) {
    expect((await fetch(`${httpUrl}${path}`, { headers })).status, path).toBe(200);
  }

  const model = { url: llm.url, name: 'obedient' };
  await machine.run(
    'add',
    machine.write('coder.yaml', JSON.stringify({ can: 'Runs code', model, code: true, search: true })),
  );
  const calls = callLine('run_code', { code: 'return 1234 * 2' });
  expect((await machine.try('ask', calls, '--fresh')).said).toContain('2468');

  const others = [
    { provider: 'anthropic' },
    { provider: 'google' },
    { provider: 'openai', api: 'responses' },
  ];
  const models = others.map((spec) => ({ ...spec, url: llm.deadUrl, name: 'any' }));
  const { out } = await machine.try(
    'agent',
    'check',
    machine.write('hosted.yaml', JSON.stringify({ can: 'Answers', models })),
  );
  expect(out.match(/cannot be reached/g)).toHaveLength(3);
}

/** The features above do not reach every library, so each one that the build names is loaded from where it is installed. */
async function expectImportsLoad(installed: string): Promise<void> {
  const code = globSync('dist/{chunks,lib,cli,agents,node,server}/**/*.js', { cwd: installed }).map((file) =>
    readFileSync(join(installed, file), 'utf8'),
  );
  const imports = code.flatMap((text) => [
    ...text.matchAll(
      /(?:\bimport\(|\}from|\bimport [\w$]+ from|\bimport\*as [\w$]+ from)"([@a-z][\w@/.-]*)"/g,
    ),
  ]);
  const { peerDependencies } = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'));
  const optional = Object.keys(peerDependencies);
  const names = [...new Set(imports.map(([, name]) => name!))].filter((name) => !optional.includes(name));
  expect(names).toEqual(
    expect.arrayContaining(['libp2p', 'express', 'ws', '@modelcontextprotocol/server', 'htmlparser2']),
  );
  const webRtc = globSync('dist/chunks/*.js', { cwd: installed })
    .filter((file) => readFileSync(join(installed, file), 'utf8').includes('/webrtc-signaling/'))
    .map((file) => `./${file}`);
  expect(webRtc).not.toEqual([]);
  const program = `for (const name of ${JSON.stringify([...names, ...webRtc])}) await import(name); process.exit();`;
  await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { cwd: installed });

  const { components } = JSON.parse(readFileSync(join(installed, 'dist/sbom.cdx.json'), 'utf8'));
  const bundled = components.map(({ name }: { name: string }) => name);
  expect(bundled).toEqual(
    expect.arrayContaining(['preact', '@fontsource-variable/inter', 'commander', '@ai-sdk/anthropic']),
  );
  // Network libraries must stay visible to `npm audit`. The WebRTC transport is bundled because it depends on
  // React Native, and the metrics library because it reads no network input.
  const isExempt = (name: string) => /^@libp2p\/(webrtc|keychain|prometheus-metrics)$/.test(name);
  expect(
    bundled.filter((name: string) => /libp2p|^(express|ws|undici)$/.test(name) && !isExempt(name)),
  ).toEqual([]);
  const sections = readFileSync(join(installed, 'dist/LICENSES.txt'), 'utf8').split('\n-----\n\n');
  expect(sections.filter((text) => text.length > 300)).toHaveLength(bundled.length);
}
