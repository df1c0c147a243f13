/** The counterpart of `durable_worker.py`. Usage: node durable-worker.ts NAME RELEASE-FOLDER */
import { createRequire } from 'node:module';
import { join } from 'node:path';

const [name = '', release = ''] = process.argv.slice(2);
const entryPoint = createRequire(join(release, 'package.json')).resolve('ampmesh/client');
const { defineAgent, defineSkill, startAgents }: typeof import('ampmesh') = await import(entryPoint);

const check = defineSkill({ name: 'check', description: 'Checks a parcel', readOnly: true });
const order = defineSkill({ name, description: 'Handles an order', state: { name } });

const handler = order.handle(async (text, self) => {
  const [peer] = await self.find('Checks a parcel', { count: 1 });
  const team = await self.formCoalition({ goal: 'Check it', parts: { one: check.with(text) } });
  const vote = await self.decide({ question: 'Send it?', options: ['yes', 'no'], voters: [peer] });
  const [offer] = await self.broadcast('Checks a parcel');
  const id = await self.graph.claim(`${text} is late`);
  const claim = (await self.graph.query()).find((graphClaim) => graphClaim.id === id);
  await self.traces.deposit(`${text}/late`);
  const [trace] = await self.traces.sense(`${text}/`);

  for (const round of [1, 2]) await self.approval(`Go on after round ${round}?`);
  return JSON.stringify([
    peer.name,
    team.results.one,
    vote.outcome,
    offer?.offer,
    claim?.text,
    trace?.location,
  ]);
});

const [shop] = await startAgents([defineAgent({ name, skills: [handler] })]);
process.on('SIGTERM', () => void shop!.stop().then(() => process.exit()));
