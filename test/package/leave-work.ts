/**
 * Runs with the client of a release: starts a coalition, a contract, and (where the release has them) a queued task and a
 * workflow, and exits while all of them are unfinished. Arguments: release folder, data folder, node URL, token.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

const [release, folder, url, token] = process.argv.slice(2) as [string, string, string, string];
const client = await import(join(release, 'client/index.ts'));
const { openSqliteStore } = await import(join(release, 'node/adapters/index.ts'));

async function connect(name: string) {
  const key = await client.createAgentKey();
  writeFileSync(join(folder, `${name}.key`), await key.export());
  return {
    agent: await client.connectAgent({ nodes: [{ url, token }], name, key }),
    store: client.fromStore(openSqliteStore({ file: join(folder, `${name}.db`) })),
  };
}

/** A handler whose work starts and never returns. */
function neverFinishing() {
  const started = Promise.withResolvers<void>();
  const cost = { tokens: 0, moneyMicros: 0, timeMs: 0 };
  const handler = {
    consider: () => ({ cost, quality: 0.9, confidence: 0.9, skills: ['sum'] }),
    work: () => new Promise(() => started.resolve()),
  };
  return { handler, started: started.promise };
}

const asker = await connect('asker');
const member = await connect('member');
const contractor = await connect('contractor');
const item = neverFinishing();
const contract = neverFinishing();
const task = neverFinishing();
const terms = { skills: ['sum'], bidMs: 2_000, leaseMs: 600_000, endMs: 1_200_000, store: asker.store };
client.serveCoalitions(member.agent, item.handler, { store: member.store });
client.serveContracts(contractor.agent, contract.handler, { store: contractor.store });
void client.callForProposals(asker.agent, { ...terms, content: 'Add up', to: [contractor.agent.did] });
await client.formCoalition(asker.agent, {
  ...terms,
  goal: 'Add up',
  itemMs: 600_000,
  to: [member.agent.did],
});
await Promise.all([item.started, contract.started]);

if (client.openFlows !== undefined) {
  await asker.agent.queue('sums').configure({ leaseMs: 2_000 });
  await asker.agent.queue('sums').add('Add up', { id: 'task' });
  member.agent.queue('sums').serve(task.handler.work);
  await task.started;
  const flows = client.openFlows(asker.agent);
  await flows.start(
    { steps: { approve: { person: 'Pay?' }, paid: { end: 'paid', after: 'approve' } } },
    { id: 'run' },
  );
  while ((await flows.show('run')).questions.length === 0) {
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
process.exit(0);
