/** Model servers and MCP servers as parts of the service, by the commands of docs/sharing.md. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { startModelServer } from '../../harness/model-server.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

test('added servers work, show their health, and keep the key out of the state file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-sharing-'));
  const machine = new ServiceMachine(join(folder, 'home'));
  const model = await startModelServer({
    scripts: { reader: () => ({ text: 'Every employee has 30 vacation days [1].' }) },
  });
  onTestFinished(async () => {
    await machine.run('down');
    await model.stop();
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  });
  machine.write('Documents/leave.md', 'Every employee has 30 vacation days.\n');
  await machine.run('up', ...(await ownPortFlags()));
  await machine.run('add', 'Documents');
  machine.env.PROVIDER_KEY = 'sk-zq7-provider';
  await machine.run(
    'add',
    model.url,
    '--name',
    'llm',
    '--only',
    'reader',
    '--key',
    'env:PROVIDER_KEY',
    '--local',
    '--budget',
    'tokens=900000',
  );
  delete machine.env.PROVIDER_KEY;
  // Adding again keeps the name, the key and the other options.
  const again = JSON.parse(await machine.run('add', model.url, '--person-budget', 'tokens=800000', '--json'));
  expect(again).toMatchObject({
    name: 'llm',
    summary: expect.stringMatching(/^1 model \(reader\) for everybody.*800,000.*900,000/),
  });
  const server = `"${process.execPath}" "${join(import.meta.dirname, 'ticket-server.ts')}" log`;
  const addTickets = (...flags: string[]) =>
    machine.run('add', '--mcp', server, '--name', 'tickets', ...flags);
  await addTickets('--approve', 'chart');
  expect(JSON.parse(await machine.run('add', '--mcp', server, '--timeout', '90s', '--json'))).toMatchObject({
    name: 'tickets',
    summary: expect.stringMatching(/^6 tools.* create-ticket, chart, crash$/),
  });
  // The working part stays as it is.
  await expect(addTickets('--reads', 'statsu')).rejects.toThrow(/statsu/);
  await machine.untilOutput(/reader.*900,000 tokens left today for all/, 'models');
  await machine.untilOutput(/leave\.md/, 'search', 'vacation days');
  await machine.untilOutput(/zq4711/, 'tools', 'call', 'tickets/status');
  await machine.untilOutput(/tool status.*a call by /, 'agent', 'audit', 'tickets');
  await machine.untilOutput(
    /Sources: \[1\][\s\S]*Written by reader on /,
    'ask',
    'How many vacation days does an employee have?',
  );
  await machine.untilOutput(/llm on /, 'models', 'usage');
  expect((await machine.try('models', 'usage')).said).toMatch(/with 89\d,\d+ tokens left today/);
  expect(model.calls[0]!.authorization).toBe('Bearer sk-zq7-provider');
  expect(readFileSync(join(machine.home, '.ampmesh/service.yaml'), 'utf8')).not.toContain('sk-zq7');
  await model.stop();
  await machine.untilOutput(/No model server answers/, 'status');
  await machine.untilOutput(/reader.*server down/, 'models');
  await expect(
    machine.run('ask', 'How many vacation days does an employee have?', '--fresh'),
  ).rejects.toThrow(/Could not help: the model server on .* does not answer/);
});

test('a model is shared through a node that listens on all interfaces', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-sharing-'));
  const machine = new ServiceMachine(join(folder, 'home'));
  const model = await startModelServer({ scripts: { reader: () => ({ text: 'Yes.' }) } });
  onTestFinished(async () => {
    await machine.run('down');
    await model.stop();
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  });
  await machine.run('up', ...(await ownPortFlags()), '--set', 'host=0.0.0.0');
  const sharing = machine.spawn(['models', 'share', model.url], { stdio: ['ignore', 'ignore', 'pipe'] });
  onTestFinished(() => void sharing.kill('SIGKILL'));
  const failure = text(sharing.stderr!).then((said) => expect.unreachable(said));
  expect(await Promise.race([machine.untilOutput(/reader/, 'models'), failure])).toContain('reader');
});
