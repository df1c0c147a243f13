/** Runs the practice shop, and breaks it on request. */
import { createInterface } from 'node:readline';
import { startShop } from './shop.ts';

const shop = await startShop('logs', Number(process.env.PORT ?? 8377), console.log);
const commands = new Map([
  ['release', shop.deployBadRelease],
  ['certificate', shop.expireCertificate],
  ['fix', shop.fix],
]);
console.log(`The shop runs at ${shop.url}. Type release, certificate or fix. Ctrl-C ends it.`);

for await (const line of createInterface({ input: process.stdin })) {
  const command = commands.get(line.trim());
  command?.();
  console.log(command ? `The shop answers ${await shop.visit()}.` : 'Type release, certificate or fix.');
}
