/**
 * Runs the services of a scenario's nodes in a realm of their own. A scenario is one synchronous call, so only the promises
 * of such a realm can settle during it. For that reason the services may await no promise that Node.js has made.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { createRequire } from 'node:module';
import util from 'node:util';
import { ModuleContext } from '../behaviour/module-context.ts';
import { refuseCall } from '../check/tripwire.ts';
import type { PeerWorld } from '../peers/peer-world.ts';
import type { Loop } from '../programs/event-loop.ts';
import { PromiseRunner } from '../programs/promise-runner.ts';
import { createCrypto } from '../programs/virtual-crypto.ts';
import { createVirtualNetwork } from '../programs/virtual-network.ts';
import { createAbortSignal, createDate, createTimers, delay } from '../programs/virtual-time.ts';
import { bundleServices } from './bundle-services.ts';
import type { NodeServices, ServiceCode } from './node-services.ts';

const loadReal = createRequire(import.meta.url);
let bundle: string | undefined;

export function openServiceRealm(world: PeerWorld, services: NodeServices) {
  bundle ??= bundleServices();
  const context = ModuleContext.open(bundle, refuseCall, false);
  const { global } = context;
  const runner = new PromiseRunner({ global, perform: (_, call) => call() });
  const loop: Loop = {
    get current() {
      return runner.current;
    },
    Promise: runner.Promise,
    adopt: runner.adopt,
    settle: (compute) => new runner.Promise((resolve) => resolve(compute())),
    after: (delayMs, callback, program = runner.current) =>
      services.setTimer(program, delayMs, () => runner.run(program, callback)),
  };

  const { http } = services;
  const network = createVirtualNetwork({ world, loop, http, witness: {}, module: { refuse: refuseCall } });
  const random = world.random.split('services');
  const startMs = world.nowMs;
  global.Math.random = () => random.unit();
  Object.assign(global, createTimers(loop), network.globals, {
    crypto: createCrypto(loop, world.agentKeys, () => random),
    performance: { now: () => world.nowMs - startMs },
    Date: createDate(global.Date, () => world.nowMs + world.clocks.aheadMs(services.machineOf(loop.current))),
    AbortSignal: createAbortSignal(loop),
    AbortController,
    DOMException,
    Event,
    EventTarget,
    Headers,
    Request,
    process: {
      env: {},
      // prom-client reads these when it is loaded.
      version: process.version,
      uptime: () => 0,
      getBuiltinModule: (id: string) => (id === 'node:async_hooks' ? { AsyncLocalStorage } : undefined),
    },
  });

  const replaced = listReplacedModules(loop);
  const module = { exports: {} as { [Name in keyof ServiceCode]: () => ServiceCode[Name] } };
  context.compile()(module, (id) => replaced[id] ?? loadReal(id));
  return { after: loop.after, code: module.exports, crashed: network.crashed };
}

function listReplacedModules(loop: Loop): Readonly<Record<string, object>> {
  const sleep = (delayMs = 1, value?: unknown, { signal }: { signal?: AbortSignal } = {}) =>
    delay(loop, delayMs, () => value, signal);

  function promisify(call: (...given: unknown[]) => void) {
    return (...given: unknown[]) =>
      new loop.Promise<void>((resolve, reject) => {
        call(...given, (error?: unknown) => (error ? reject(error) : resolve()));
      });
  }

  return {
    'node:timers/promises': { setTimeout: sleep, setImmediate: (value: unknown) => sleep(1, value) },
    'node:util': { ...util, promisify },
  };
}
