/** The counterpart of `paying_worker.py`. Usage: node paying-worker.ts NAME RELEASE-FOLDER */
import { createRequire } from 'node:module';
import { join } from 'node:path';

const [name = '', release = ''] = process.argv.slice(2);
const entryPoint = createRequire(join(release, 'package.json')).resolve('ampmesh/client');
const { defineAgent, defineSkill, startAgents }: typeof import('ampmesh') = await import(entryPoint);

const book = defineSkill({ name: 'book', description: 'Books an entry in the ledger' });
const pay = defineSkill({ name, description: 'Pays an invoice once it is approved', state: { name } });

const handler = pay.handle(async (invoice, self) => {
  const reserved = await self.call(book, `reserve ${invoice}`);
  await self.approval(`Pay ${invoice}?`);
  const paid = await self.call(book, `pay ${invoice}`);
  return `${reserved}, ${paid}`;
});

const [payer] = await startAgents([defineAgent({ name, skills: [handler] })]);
process.on('SIGTERM', () => void payer!.stop().then(() => process.exit()));
