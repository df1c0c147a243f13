/** A preload for each Node.js process of a test. On a Unix socket, it reports what the process holds, or lets time pass. */
import { Session } from 'node:inspector/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { getHeapSpaceStatistics } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

export type ProbeOrder = { readonly op: 'sample' } | { readonly op: 'age'; readonly ms: number };

export interface Holdings {
  /** Bytes of the heap without compiled code, and of buffers and WebAssembly memory. */
  readonly totals: Record<string, number>;
  /** The entries of all maps, sets and timers of one shape. */
  readonly entries: Record<string, number>;
}

interface Timer {
  readonly _destroyed: boolean;
  readonly _idleTimeout: number;
  readonly _repeat: number | null;
  readonly _onTimeout: ((...args: unknown[]) => void) | null;
  readonly _timerArgs: unknown[] | undefined;
}

/** Shorter timers fire by themselves. */
const longTimerMs = 30_000;
/** Smaller collections do not count, because their number varies with what is under way. */
const countedSizeMin = 8;

let aheadMs = Number(process.env.PROBE_AHEAD_MS ?? 0);
const steadyNow = performance.now.bind(performance);
const realNow = Date.now;
performance.now = () => steadyNow() + aheadMs;
Date.now = () => realNow() + aheadMs;
globalThis.Date = new Proxy(Date, {
  construct: (target, args, self) => Reflect.construct(target, args.length > 0 ? args : [Date.now()], self),
});

// A common ancestor lets one walk of the heap find all three kinds.
class Counted {}
const Timeout = setTimeout(() => undefined).constructor;
for (const type of [Map, Set, Timeout]) Object.setPrototypeOf(type.prototype, Counted.prototype);

/** It collects garbage first. */
async function listLiving(): Promise<readonly object[]> {
  const session = new Session();
  session.connect();
  Reflect.set(globalThis, 'probed', Counted.prototype);
  const { result } = await session.post('Runtime.evaluate', { expression: 'probed' });
  const { objects } = await session.post('Runtime.queryObjects', { prototypeObjectId: result.objectId! });
  const functionDeclaration = 'function () { globalThis.probed = this; }';
  await session.post('Runtime.callFunctionOn', { objectId: objects.objectId!, functionDeclaration });
  session.disconnect();

  const living: object[] = Reflect.get(globalThis, 'probed');
  Reflect.deleteProperty(globalThis, 'probed');
  return living;
}

function listTimers(living: readonly object[]): readonly Timer[] {
  return (living.filter((one) => one instanceof Timeout) as Timer[]).filter(
    (one) => !one._destroyed && one._onTimeout,
  );
}

/** Equal for the entries of one collection, in every run. */
function describe(value: unknown): string {
  if (typeof value === 'string')
    return value.length > 200
      ? 'text'
      : value.replace(/did:key:\w+/g, 'DID').replace(/[\w+/=-]*[\d][\w+/=-]*/g, '#');
  if (typeof value !== 'object' || value === null) return typeof value;
  const kind = value.constructor?.name ?? 'Object';
  return kind === 'Object' ? `{${Object.keys(value).slice(0, 4)}}` : kind;
}

async function sample(): Promise<Holdings> {
  const living = await listLiving();
  const entries: Record<string, number> = {};
  const count = (shape: string, size: number) =>
    Object.assign(entries, { [shape]: (entries[shape] ?? 0) + size });

  const timers = listTimers(living);
  for (const { _onTimeout: run } of timers)
    count(`timer ${String(run).replace(/\s+/g, ' ').slice(0, 80)}`, 1);
  for (const one of living) {
    // A class's prototype is no collection, and neither is the set of allowed flags.
    if (!(one instanceof Map || one instanceof Set) || Object.hasOwn(one, 'constructor')) continue;
    if (one === process.allowedNodeEnvironmentFlags || one.size < countedSizeMin) continue;
    const [key, value] = [...one.entries()].at(-1) ?? [];
    count(
      one instanceof Map ? `${describe(key)} => ${describe(value)}` : `set of ${describe(key)}`,
      one.size,
    );
  }

  const spaces = getHeapSpaceStatistics().filter(({ space_name: name }) => !/code|trusted|^new/.test(name));
  const heap = spaces.reduce((sum, space) => sum + space.space_used_size, 0);
  return { totals: { heap, external: process.memoryUsage().external, timers: timers.length }, entries };
}

/** Moves both clocks, and fires each long timer that is due, once. */
async function age(ms: number): Promise<object> {
  const timers = listTimers(await listLiving());
  aheadMs += ms;
  for (const timer of timers.filter(({ _idleTimeout: delayMs }) => delayMs >= longTimerMs && delayMs <= ms)) {
    const { _onTimeout: run, _timerArgs: args = [] } = timer;
    if (timer._repeat === null) clearTimeout(timer as unknown as NodeJS.Timeout);
    setImmediate(() => run?.apply(timer, args));
  }
  return {};
}

if (isMainThread)
  createServer((socket) =>
    socket.once('data', async (text) => {
      const order: ProbeOrder = JSON.parse(String(text));
      socket.end(JSON.stringify(await (order.op === 'age' ? age(order.ms) : sample())));
    }),
  )
    .listen(join(process.env.PROBE_FOLDER!, `${process.pid}.sock`))
    .unref();
