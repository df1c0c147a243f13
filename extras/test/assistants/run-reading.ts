/** Claude Code and Codex follow the README's chain without a terminal, so nobody can approve a call. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { homedir, networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { ownPortFlags, ServiceMachine } from '../../../test/harness/service-machine.ts';
import { products } from '../../../test/server/assistants/real/products.ts';
import { startSteppedModel } from '../../../test/server/assistants/real/stepped-model.ts';
import { projectOf } from '../../../test/server/assistants/two-machines.ts';
import { startLog, writeInventory, writeNotes, writeRepository } from '../../demo/incident-files.ts';

assert.deepEqual(
  Object.keys(networkInterfaces()),
  ['lo'],
  'This must run in a network namespace with only loopback.',
);

interface Step {
  readonly tool: string;
  readonly input: object;
  readonly finds: string;
}

const question = 'Why does checkout keep failing?';
const steps: readonly Step[] = [
  { tool: 'search_documents', input: { query: question }, finds: 'ord-58213' },
  {
    tool: 'search_records',
    input: { identifiers: ['ord-58213'], since: '2h' },
    finds: 'no prices from 10.4.0.17',
  },
  { tool: 'search_records', input: { identifiers: ['10.4.0.17'] }, finds: 'kestrel' },
  { tool: 'search_records', input: { identifiers: ['sw-7'] }, finds: 'from 9000 to 1400' },
  { tool: 'query', input: { sql: 'SELECT upper(max(name)) AS last FROM hosts' }, finds: 'WREN' },
  { tool: 'read_document', input: { file: 'monday.md' }, finds: 'This is the end' },
  { tool: 'read_notes', input: { query: 'MTU' }, finds: 'No note matches' },
];
const machine = new ServiceMachine(join(homedir(), 'laptop'));
const sources = { notes: writeNotes, logs: startLog, inventory: writeInventory, network: writeRepository };

machine.write('shop/README.md', 'A shop\n');
await machine.run('up', ...(await ownPortFlags()));
for (const [name, write] of Object.entries(sources)) {
  write(join(machine.home, name));
  await machine.run('add', name);
}
await machine.untilOutput(/1400/, 'ask', question, '--fresh');

await follow('codex', ['exec', '--skip-git-repo-check', '--sandbox', 'workspace-write'], steps);

const claudeFlags = ['--permission-mode', 'default', '--print'];
const advice = await follow('claude', claudeFlags, [{ ...steps[0]!, finds: "haven't granted it" }]);
// This is what "Yes, and don't ask again" stores.
const allow = advice.match(/mcp__ampmesh__\w+/g);
machine.write('shop/.claude/settings.local.json', JSON.stringify({ permissions: { allow } }));
await follow('claude', claudeFlags, steps);
process.exit();

/** Returns the output of the installation. */
async function follow(name: string, flags: readonly string[], wanted: readonly Step[]): Promise<string> {
  const product = products[name]!;
  const model = await startSteppedModel();
  product.configure(machine, model.origin);
  const installed = await machine.run('mcp', 'install', name, '--yes');

  const child = machine.spawnProgram([name, ...flags, question], {
    cwd: projectOf(machine),
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const ended = Promise.all([text(child.stderr!), once(child, 'exit')]).then(([all]) => ({ all }));
  let request = await Promise.race([model.next(), ended]);

  // On a busy machine, the first turn begins before the MCP server is ready, and no event shows when it is.
  for (let tries = 0; !/\(did:key:|haven't granted it/.test(request.all); tries++) {
    assert.ok(tries < 6, `${name} has no tools of the mesh: ${request.all.slice(-3_000)}`);
    await sleep(tries * 2_000);
    request = await Promise.race([model.call(product.mesh('find_agents', {})), ended]);
  }

  for (const { tool, input, finds } of wanted) {
    const countBefore = request.all.split(finds).length;
    request = await Promise.race([model.call(product.mesh(tool, input)), ended]);
    assert.ok(
      request.all.split(finds).length > countBefore,
      `${name} did not get "${finds}": ${request.all.slice(-3_000)}`,
    );
    process.stdout.write(`${name}: ${finds}\n`);
  }
  if (name === 'claude') assert.match(request.all, /git history, logs, databases/);

  model.endTurn();
  await ended;
  return installed;
}
