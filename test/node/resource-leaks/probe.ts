/** A preload for each Node.js process of a test. On a Unix socket, it reports what the process holds, or lets time pass. */
import { readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { createServer } from 'node:net';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { getCallSites } from 'node:util';
import { setFlagsFromString, writeHeapSnapshot } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isMainThread } from 'node:worker_threads';

export type ProbeOrder =
  | { readonly op: 'sample' }
  /** Cuts these collections back to their sizes in the first sample, which spoils the process. Then measures its memory, and may write a heap snapshot. */
  | { readonly op: 'weigh'; readonly trimmed: readonly string[]; readonly file: string | undefined }
  /** Replies at once, stands still until the file `ahead-ms` holds `aheadMs`, and then lets `ms` pass. */
  | { readonly op: 'age'; readonly ms: number; readonly aheadMs: number; readonly isWallOnly: boolean };

/** The entries of maps and sets by the file and variable that have created them, and timers by their callback. Or bytes by their kind. */
export type Holdings = Record<string, number>;

type Collection = Map<unknown, unknown> | Set<unknown>;

interface Timer {
  readonly _destroyed: boolean;
  readonly _idleTimeout: number;
  readonly _repeat: number | null;
  readonly _onTimeout: ((...args: unknown[]) => void) | null;
  readonly _timerArgs: unknown[] | undefined;
}

/** Shorter timers fire by themselves. */
const longTimerMs = 30_000;
const pollMs = 5;
const root = join(import.meta.dirname, '../../..');
/** A collection of these files is named after the code that uses it. */
const containers = /\/(compact-map|bounded|bounded-cache|probe)\.ts$/;
/** Each weighing empties these. The oldest vectors also belong to the DHT's codebook, so cutting them frees nothing. */
const vectorCaches = ['discovery/builtin-vectors.ts known', 'discovery/embed/word-table.ts kept'];

const folder = process.env.PROBE_FOLDER!;
const readAheadMs = () => Number(readFileSync(join(folder, 'ahead-ms'), 'utf8'));
let aheadMs = readAheadMs();
let steadyAheadMs = 0;
const steadyNow = performance.now.bind(performance);
const realNow = Date.now;
performance.now = () => steadyNow() + steadyAheadMs;
Date.now = () => realNow() + aheadMs;
globalThis.Date = new Proxy(Date, {
  construct: (target, args, self) => Reflect.construct(target, args.length > 0 ? args : [Date.now()], self),
});

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');
// While the flag is set, V8 rejects cached code.
setFlagsFromString('--no-expose-gc');

// A common ancestor lets one walk of the heap find all four kinds.
class Counted {}
const Timeout = setTimeout(() => undefined).constructor;
for (const type of [Map, Set, Timeout, EventTarget]) Object.setPrototypeOf(type.prototype, Counted.prototype);

/** It spares each jump in time a walk of the heap. */
let longTimers: WeakRef<Timer>[] = [];
Object.defineProperty(Timeout.prototype, '_idleTimeout', {
  set(value: number) {
    Object.defineProperty(this, '_idleTimeout', { value, writable: true, enumerable: true });
    if (value >= longTimerMs) longTimers.push(new WeakRef(this));
  },
});

function listLongTimers(): readonly Timer[] {
  longTimers = longTimers.filter((timer) => timer.deref()?._destroyed === false);
  return listTimers(longTimers.map((timer) => timer.deref()!));
}

/** Its constructor returns its argument, so a subclass can add a private field to any object. */
class Stamp {
  constructor(target: object) {
    // biome-ignore lint/correctness/noConstructorReturn: that is its purpose
    return target;
  }
}

/** Where a collection was created. A `WeakMap` would keep a table of its largest size. */
class Origin extends Stamp {
  readonly #place = findPlace();
  #firstSize = 0;

  static noteFirstSize(collection: Collection): void {
    if (#firstSize in collection) collection.#firstSize = collection.size;
  }

  static firstSizeOf(collection: Collection): number {
    return #firstSize in collection ? collection.#firstSize : 0;
  }

  static of(collection: object): string | undefined {
    return #place in collection ? collection.#place : undefined;
  }
}

let isFirstSample = true;
const places = new Map<string, string>();

function findPlace(): string | undefined {
  const site = getCallSites(9).find(({ scriptName }) => scriptName !== '' && !containers.test(scriptName));
  if (site === undefined) return undefined;

  // All collections of one place share its text.
  const place = `${site.lineNumber} ${site.scriptName}`;
  if (!places.has(place)) places.set(place, place);
  return places.get(place);
}

for (const type of [Map, Set]) {
  const stamping = new Proxy(type, {
    construct: (target, args, self) => new Origin(Reflect.construct(target, args, self)),
  });
  Reflect.set(globalThis, type.name, stamping);
  Reflect.set(type.prototype, 'constructor', stamping);
}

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
  return (living.filter((object) => object instanceof Timeout) as Timer[]).filter(
    (timer) => !timer._destroyed && timer._onTimeout,
  );
}

/** The file, and the first name that its line assigns or adds to, as in `node/access/senders.ts recent`. */
function namePlace(place: string): string {
  const [, line, script = ''] = /^(\d+) (.*)/.exec(place)!;
  if (!/^(file:|\/)/.test(script)) return script;

  const file = script.startsWith('file:') ? fileURLToPath(script) : script;
  const text = readFileSync(file, 'utf8').split('\n')[Number(line) - 1] ?? '';
  const [, name = ''] = /(\w+)(?:(?::.*?)? (?:\?\?)?= |: new |\.(?:set|add)\()/.exec(text) ?? [];
  return `${relative(root, file).replace(/.*node_modules\//, '')} ${name}`.trim();
}

function groupCollections(living: readonly object[]): Map<string, Collection[]> {
  const collections = living.filter(
    (object): object is Collection =>
      Origin.of(object) !== undefined && object !== places && (object as Collection).size > 0,
  );
  const groups = new Map<string, Collection[]>();
  for (const [place, some] of Map.groupBy(collections, (collection) => Origin.of(collection)!)) {
    const name = namePlace(place);
    groups.set(name, [...(groups.get(name) ?? []), ...some]);
  }
  return groups;
}

const sumSizes = (collections: readonly Collection[]) => collections.reduce((sum, { size }) => sum + size, 0);

async function countEntries(): Promise<Holdings> {
  const living = await listLiving();
  const entries: Record<string, number> = {};
  // Node.js itself can hold these. Other signals go with their owners.
  entries['abort signals'] = living.filter(
    (object) =>
      object instanceof AbortSignal &&
      Object.getOwnPropertySymbols(object).some(({ description }) => description === 'kTimeout'),
  ).length;
  for (const { _onTimeout: run } of listTimers(living)) {
    const name = `timer ${String(run).replace(/\s+/g, ' ').slice(0, 80)}`;
    entries[name] = (entries[name] ?? 0) + 1;
  }

  for (const [name, collections] of groupCollections(living)) {
    entries[name] = sumSizes(collections);
    if (isFirstSample) collections.forEach(Origin.noteFirstSize);
  }
  isFirstSample = false;
  return entries;
}

async function trim(names: readonly string[]): Promise<void> {
  const groups = groupCollections(await listLiving());
  for (const cache of vectorCaches.flatMap((name) => groups.get(name) ?? [])) cache.clear();
  for (const collection of names.flatMap((name) => groups.get(name) ?? [])) {
    for (const key of collection.keys()) {
      if (collection.size > Origin.firstSizeOf(collection)) collection.delete(key);
    }
  }
}

/** Moves both clocks, and fires each long timer that is due, once. */
function age({ ms, aheadMs: awaitedMs, isWallOnly }: Extract<ProbeOrder, { op: 'age' }>): void {
  const unchanging = new Int32Array(new SharedArrayBuffer(4));
  while (readAheadMs() < awaitedMs) Atomics.wait(unchanging, 0, 0, pollMs);

  aheadMs += ms;
  if (isWallOnly) return;

  steadyAheadMs += ms;
  for (const timer of listLongTimers().filter(({ _idleTimeout: delayMs }) => delayMs <= ms)) {
    const { _onTimeout: run, _timerArgs: args = [] } = timer;
    if (timer._repeat === null) clearTimeout(timer as unknown as NodeJS.Timeout);
    setImmediate(() => run?.apply(timer, args));
  }
}

async function measure(order: Exclude<ProbeOrder, { op: 'age' }>): Promise<Holdings> {
  if (order.op === 'sample') return countEntries();

  await trim(order.trimmed);
  // A second collection frees the buffers that the first has found. They count with WebAssembly's memory.
  collectGarbage();
  collectGarbage();
  const { external } = process.memoryUsage();
  if (order.file !== undefined) writeHeapSnapshot(order.file);
  return { external };
}

if (isMainThread) {
  createServer((socket) =>
    socket.once('data', async (text) => {
      const order: ProbeOrder = JSON.parse(String(text));
      if (order.op === 'age') socket.end('{}', () => age(order));
      else socket.end(JSON.stringify(await measure(order)));
    }),
  )
    .listen(join(folder, `${process.pid}.sock`))
    .unref();
}
