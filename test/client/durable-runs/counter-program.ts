/**
 * A process of the tests on real nodes. A replica answers each line of its input with the size of its heap. A caller runs
 * the load in its argument, and prints what it found.
 */
import { createInterface } from 'node:readline';
import { defineAgent, startAgents } from '../../../client.ts';
import { untilRedundant } from '../../node/queues/stores.ts';
import { checkHistory, defineCounter, type LoadInit, runLoad } from './history.ts';

const [name = '', load] = process.argv.slice(2);
const definition = load === undefined ? defineCounter(name, () => 0) : defineAgent({ name });
const [self] = await startAgents([definition], { onWarning: () => undefined });
if (load === undefined) {
  console.log('ready');
  for await (const _ of createInterface({ input: process.stdin })) {
    gc!();
    console.log(process.memoryUsage().heapUsed);
  }
} else {
  const init: LoadInit & { keeperCount: number } = JSON.parse(load);
  await untilRedundant(self!.agent, init.keeperCount);
  console.log('ready');
  const startedAt = performance.now();
  const history = await runLoad([self!], { ...init, random: Math.random });
  const perSecond = Math.round((1_000 * history.length) / (performance.now() - startedAt));
  console.log('loaded');
  const confirmedCount = history.filter(({ result }) => typeof result === 'number').length;
  console.log(JSON.stringify({ violations: await checkHistory(self!, history), confirmedCount, perSecond }));
}
process.exit();
