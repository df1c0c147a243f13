/** `node test/web/show.ts [minutes]`: a lively mesh on loopback, and a link to its page. It ends by itself. */
import { join } from 'node:path';
import { askOrRecall } from '../../client.ts';
import { until, untilKnown } from '../harness/nodes.ts';
import { callRoute, linkOf, question, sales, startScene } from './scene.ts';

const lifeMs = Number(process.argv[2] ?? 30) * 60_000;
const { mesh, node, modelLine, stop } = await startScene();
process.env.AMPMESH_HOME = join(mesh.folder, 'home');
const end = () => void stop().then(() => process.exit());
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, end);
setTimeout(end, lifeMs);

const made = await callRoute(node, '/tokens', {
  name: 'ada',
  may: ['operate'],
  expiresAt: Date.now() + 2 * lifeMs,
});
const ada = { httpUrl: node.httpUrl, token: (await made.json()).token };
console.error(
  `Setting the mesh up, for about a minute. Links: node cli/ampmesh.js open --node ${node.httpUrl} --token=${ada.token}`,
);
const lost = await mesh.start({ name: 'warsaw' });
const asker = await mesh.attach(node, 'grace');
await untilKnown(asker, [await mesh.attach(lost, 'translator', [{ text: 'Translates Polish contracts' }])]);
await callRoute(ada, '/page/files/proofreader.yaml', {
  do: 'save',
  text: `can: Proofreads texts\n${modelLine}\n`,
});
const attention = async () => JSON.stringify((await (await callRoute(ada, '/page/now')).json()).attention);
await attention();

const files = [await asker.blobs.put('sales.csv', 'text/csv', new TextEncoder().encode(sales))];
const ask = (query: string) =>
  askOrRecall(asker, { query, files, deadlineMs: 2 * lifeMs, offerWindowMs: 3_000, firstOfferMs: 30_000 });
const first = ask(`${question} for spring`);
await until(() => node.peer.approvals.list().length > 0);
node.peer.approvals.answer(node.peer.approvals.list()[0]!.id, { verdict: 'approve', by: 'grace' });
await first;
await lost.stop();
ask(`${question} for summer`).catch(({ message }: Error) => console.log(message));
await until(async () => /unreachable.*held up/.test(await attention()));
console.log(`${await linkOf(ada)}
The link works once; the command above prints another.
Ends after ${lifeMs / 60_000} minutes, or with: kill ${process.pid}`);
