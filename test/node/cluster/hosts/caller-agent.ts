/** An agent on a test host that serves and makes calls. It runs each order that it reads, and prints the result as JSON. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineAgent, defineSkill, startAgents } from '../../../../client.ts';

export interface Order {
  /** The other host. */
  readonly to: string;
  readonly inputBytes?: number;
  /** A load that saturates the line meanwhile. */
  readonly load?: {
    readonly kind: 'inputs' | 'replies' | 'items';
    readonly count: number;
    readonly bytes: number;
  };
}

export interface Measured {
  /** The longest of the small calls. */
  readonly callMs: number;
  readonly loadMs: number;
}

const makeText = (bytes: number) => randomBytes(0.75 * bytes).toString('base64');
const concurrency = 100;
const size = defineSkill({ name: 'size', description: 'Measures a text', concurrency });
const text = defineSkill({ name: 'text', description: 'Makes a text', concurrency });
const pages = defineSkill({ name: 'pages', description: 'Makes many texts', stream: true, concurrency });
const skills = [
  size.handle((input) => String(String(input).length)),
  text.handle((bytes) => makeText(Number(bytes))),
  pages.handle(async function* (order) {
    const [count = 0, bytes = 0] = String(order).split(' ').map(Number);
    for (let at = 0; at < count; at++) yield makeText(bytes);
  }),
];

const nodes = [{ url: 'ws://127.0.0.1:7700/amp/mesh', token: readFileSync(process.argv[2]!, 'utf8').trim() }];
const [self] = await startAgents([defineAgent({ name: `${hostname()}-caller`, concurrency, skills })], {
  nodes,
});

async function runLoad({ kind, count, bytes }: NonNullable<Order['load']>, init: object): Promise<unknown> {
  if (kind === 'items') return Array.fromAsync(self!.stream(pages, `${count} ${bytes}`, init));
  const call = () =>
    kind === 'inputs' ? self!.call(size, makeText(bytes), init) : self!.call(text, String(bytes), init);
  return Promise.all(Array.from({ length: count }, call));
}

async function measure({ to, inputBytes = 1_000, load }: Order): Promise<Measured> {
  const init = { to, timeoutMs: 120_000 };
  const startedAt = performance.now();
  let loadMs = load === undefined ? 0 : undefined;
  const loading = load && runLoad(load, init).finally(() => (loadMs = performance.now() - startedAt));

  let callMs = 0;
  do {
    await sleep(100);
    const calledAt = performance.now();
    await self!.call(size, makeText(inputBytes), init);
    callMs = Math.max(callMs, performance.now() - calledAt);
  } while (loadMs === undefined);
  await loading;
  return { callMs, loadMs };
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await measure(JSON.parse(line)).catch((error) => ({ error: String(error) }))));
}
