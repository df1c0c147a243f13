/**
 * The worker thread that runs one sandboxed program; see `sandbox.ts`. Only text passes in and out. The thread exits
 * with the program, so no handle is freed.
 */
import { type MessagePort, parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import releaseSync from '@jitl/quickjs-wasmfile-release-sync';
import {
  newQuickJSWASMModuleFromVariant,
  newVariant,
  type QuickJSHandle,
  type QuickJSSyncVariant,
} from 'quickjs-emscripten-core';

export interface SandboxStart {
  readonly code: string;
  readonly tools: readonly string[];
  readonly memoryBytes: number;
  /** The port that delivers a tool call's result. The shared flag is set afterwards. */
  readonly results: MessagePort;
  readonly bell: Int32Array;
}

export type SandboxWord =
  | { readonly type: 'started' }
  | { readonly type: 'call'; readonly name: string; readonly input: string; readonly workedMs: number }
  | { readonly type: 'returned' | 'threw'; readonly text: string };

const { code, tools, memoryBytes, results, bell }: SandboxStart = workerData;
const say = (word: SandboxWord) => parentPort!.postMessage(word);
const pageBytes = 65_536;

// The limit is that of the WebAssembly memory, which holds whatever the engine counts or not.
const wasmMemory = new WebAssembly.Memory({ initial: 256, maximum: memoryBytes / pageBytes });
// The package's types describe its CommonJS build.
const variant = releaseSync as unknown as QuickJSSyncVariant;
const engine = await newQuickJSWASMModuleFromVariant(newVariant(variant, { wasmMemory }));
const runtime = engine.newRuntime({ maxStackSizeBytes: 256 * 1024 });
const context = runtime.newContext();
let sinceMs = performance.now();

const callOut = context.newFunction('call', (name, input) => {
  say({
    type: 'call',
    name: context.getString(name),
    input: context.getString(input),
    workedMs: performance.now() - sinceMs,
  });
  while (Atomics.exchange(bell, 0, 0) === 0) Atomics.wait(bell, 0, 0);
  sinceMs = performance.now();
  return context.newString(receiveMessageOnPort(results)!.message);
});

/** Runs inside. Models like to print their result: without a `return`, what was printed counts. */
const frame = `(async (call) => {
  const { parse, stringify } = JSON;
  const show = (value) => (typeof value === 'string' ? value : stringify(value));
  const printed = [];
  const log = (...values) => void printed.push(values.map(show).join(' '));
  globalThis.console = { log, info: log, warn: log, error: log };
  globalThis.tools = Object.fromEntries(${JSON.stringify(tools)}.map((name) => [name, async (input = {}) => {
    const { data, error } = parse(call(name, stringify(input)));
    if (error !== undefined) throw new Error(error);
    return data;
  }]));
  const value = await (async () => {}).constructor(${JSON.stringify(code)})();
  return show(value) ?? (printed.join('\\n') || 'The program returned nothing.');
})`;

say({ type: 'started' });
const promise = context.callFunction(context.evalCode(frame).unwrap(), context.undefined, callOut).unwrap();
const { error } = runtime.executePendingJobs();
const end = error === undefined ? context.getPromiseState(promise) : ({ type: 'rejected', error } as const);
if (end.type === 'fulfilled') {
  say({ type: 'returned', text: context.getString(end.value) });
} else {
  say({
    type: 'threw',
    text: end.type === 'pending' ? 'The program waits for a promise that never settles.' : explain(end.error),
  });
}

/** Describes an exception. When QuickJS is out of memory, it cannot even create an error object. */
function explain(thrown: QuickJSHandle): string {
  const text = context.getString(thrown);
  return ['', 'null'].includes(text) ? 'InternalError: out of memory' : text;
}
