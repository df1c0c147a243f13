/**
 * Gives simulated nodes what a complete node has around its runtime: runners for stored work, and shared models. Each
 * starts only when it is first needed, so a run without them has no further event.
 */
import type { ModelShareSettings } from '../../apps/llm/sharing/share-settings.ts';
import type { NodeId } from '../../protocol/brand.ts';
import type { Keys } from '../../protocol/ports.ts';
import { noMachine } from '../machines/index.ts';
import type { PausableProcess } from '../machines/pausable-process.ts';
import { isHosted, ModelServer, type SimulatedModelInit } from '../model-servers/index.ts';
import type { NodeHooks, PeerWorld } from '../peers/peer-world.ts';
import type { ServeHttp } from './http-exchange.ts';
import { type HttpHost, HttpNetwork } from './http-network.ts';
import type { createModelMesh, NodeModels } from './model-code.ts';
import type { NodeLife, NodeLinks } from './node-life.ts';
import type { NodeRunners, startRunners } from './runner-code.ts';

export interface ServiceCode {
  readonly runners: { readonly startRunners: typeof startRunners };
  readonly models: { readonly createModelMesh: typeof createModelMesh };
}

/** Where asynchronous code runs in virtual time. */
export interface ServiceHost {
  /** Runs the callback, and the promises that it settles, as the process `program`. */
  after(delayMs: number, callback: () => void, program: number): unknown;
  /** Returns a function that has the code from the next event on. */
  load<Name extends keyof ServiceCode>(name: Name): () => ServiceCode[Name];
  onProblem(node: number, problem: string): void;
}

interface Life extends NodeLife {
  isOver: boolean;
  readonly process: PausableProcess | undefined;
  runners?: NodeRunners;
  isWorkNoted?: boolean;
  models?: NodeModels;
  host?: HttpHost;
}

interface Share {
  readonly name: string;
  readonly node: number;
  readonly settings: ModelShareSettings;
  readonly server: ModelServer;
  readonly isHosted: boolean;
}

/** No event reports a cut or a split to an idle connection. */
const linkCheckMs = 250;

export class NodeServices implements NodeHooks {
  readonly http: HttpNetwork;
  readonly #world: PeerWorld;
  readonly #host: ServiceHost;
  /** Every life so far. Their programs are numbered after the machines. */
  readonly #lives: Life[] = [];
  /** By node. */
  readonly #running = new Map<number, Life>();
  readonly #shares: Share[] = [];
  #openModels: ReturnType<typeof createModelMesh> | undefined;
  #checkLinks: (() => void) | undefined;

  /** Create it before the first node boots. */
  constructor(world: PeerWorld, host: ServiceHost) {
    this.#world = world;
    this.#host = host;
    this.http = new HttpNetwork({ nowMs: () => world.nowMs, after: host.after });
    world.hooks = this;

    world.machines?.onChange((index, change) => {
      if (change === 'crashed') this.http.hangUp(index);
      for (const { server } of this.#shares.filter((share) => share.node === index && !share.isHosted)) {
        if (change === 'crashed') server.stop();
        else server.start();
      }
    });
  }

  get servers(): readonly ModelServer[] {
    return this.#shares.map(({ server }) => server);
  }

  // Processes. A program is a machine's agents, one life of a node, or `noMachine`.

  machineOf(program: number): number {
    return this.#lifeOf(program)?.index ?? program;
  }

  /** Sets a timer that waits while its process is frozen, and ends with it. Returns a cancel function. */
  setTimer(program: number, delayMs: number, callback: () => void): () => void {
    const { kernel, machines } = this.#world;
    const life = this.#lifeOf(program);
    if (life === undefined && machines !== undefined) {
      return machines.setAgentTimer(program, delayMs, callback);
    }

    let isCancelled = false;
    const run = () => isCancelled || life?.isOver || callback();
    const cancel = kernel.schedule(kernel.nowMs() + delayMs, () =>
      life?.process ? life.process.run(run) : run(),
    );
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  #lifeOf(program: number): Life | undefined {
    const at = program - this.#world.places.length;
    return at < 0 ? undefined : this.#lives[at];
  }

  // The lives of nodes.

  onBoot(index: number, keys: Keys): void {
    const { places, machines } = this.#world;
    const { peer, store } = places[index]!;
    const program = places.length + this.#lives.length;
    const life: Life = {
      index,
      program,
      keys,
      peer: peer!,
      store: store!,
      process: machines?.nodeOf(index),
      isOver: false,
      request: (request, reply) => this.http.send(program, request, reply),
      run: (callback, delayMs = 0) => void this.#host.after(delayMs, callback, program),
      onProblem: (problem) => this.#host.onProblem(index, problem),
    };
    this.#lives.push(life);
    this.#running.set(index, life);

    if (peer!.keeping.hasOpenFlows || peer!.keeping.hasOpenJobs) this.onDetachedWork(index);
    if (this.#shares.length > 0) this.#serveModels(life);
    for (const share of this.#shares.filter(({ node }) => node === index)) this.#startShare(life, share);
  }

  onCrash(index: number): void {
    const life = this.#running.get(index)!;
    this.#running.delete(index);
    // Only its number and its end stay of interest.
    this.#lives[life.program - this.#world.places.length] = { index, isOver: true } as Life;
    life.isOver = true;

    this.http.hangUp(life.program);
    if (life.host !== undefined) this.http.reset(life.host);
    this.#checkLinks?.();
  }

  /** Stops a node as SIGTERM does. `onEnd` must end its process. It awaits, so a scenario cannot call it. */
  stop(index: number, steps: { closeSockets(): void; onEnd(): void }): void {
    const life = this.#running.get(index)!;

    this.#withRunners(life, async (runners) => {
      await runners.drain();
      steps.closeSockets();
      if (life.host !== undefined) this.http.reset(life.host);
      await life.models?.stop();
      life.peer.stop();
      steps.onEnd();
    });
  }

  // Stored work.

  onDetachedWork(index: number): void {
    const life = this.#running.get(index);
    if (life === undefined || life.isWorkNoted) return;

    life.isWorkNoted = true;
    this.#withRunners(life, (runners) => {
      life.isWorkNoted = false;
      runners.noteWork();
    });
  }

  #withRunners(life: Life, use: (runners: NodeRunners) => unknown): void {
    const code = this.#host.load('runners');
    life.run(() => {
      life.runners ??= code().startRunners(life);
      use(life.runners);
    });
  }

  // Shared models.

  /** Starts a server, and the agent that shares it through this node. */
  shareModel(node: number, init: SimulatedModelInit): ModelServer {
    if (this.#shares.length === 0) {
      for (const life of this.#running.values()) this.#serveModels(life);
      this.#watchLinks();
    }

    const name = `m${this.#shares.length}`;
    const hosted = isHosted(init);
    const server = this.#startServer(name, hosted ? noMachine : node, init);
    const { price, concurrency, budget, personBudget } = init;
    const settings = { url: server.url, hosted, price, concurrency, budget, personBudget };
    const share = { name, node, server, settings, isHosted: hosted };
    this.#shares.push(share);

    const life = this.#running.get(node);
    if (life !== undefined) this.#startShare(life, share);
    return server;
  }

  #startServer(name: string, program: number, init: SimulatedModelInit): ModelServer {
    const server = new ModelServer(
      {
        name,
        nowMs: () => this.#world.nowMs,
        setTimer: (delayMs, callback) => this.setTimer(program, delayMs, callback),
        onStop: () => this.http.reset(host),
      },
      init,
    );
    const host: HttpHost = {
      program,
      serve: (request, reply) => server.serve(request, reply),
      get isListening() {
        return server.isListening;
      },
    };
    this.http.hosts.set(new URL(server.url).host, host);
    return server;
  }

  #startShare(life: Life, { name, settings }: Share): void {
    life.run(() => life.models!.share(name, settings));
  }

  #serveModels(life: Life): void {
    const world = this.#world;
    const code = this.#host.load('models');
    const nameOf = (node: string) => {
      const index = world.gossip.indexOf(node as NodeId);
      return index < 0 ? undefined : `n${index}`;
    };

    const listen = (serve: ServeHttp) => {
      life.host = {
        program: life.program,
        serve,
        get isListening() {
          return !life.isOver;
        },
      };
      this.http.hosts.set(`n${life.index}.invalid`, life.host);
    };

    life.run(() => {
      this.#openModels ??= code().createModelMesh(this.#createLinks(), { meshId: world.mesh, nameOf });
      life.models = this.#openModels(life, listen);
    });
  }

  #createLinks(): NodeLinks {
    const world = this.#world;

    return {
      nowMs: () => world.nowMs,
      canReach: (from, to) =>
        !to.isOver && !from.isOver && (from === to || world.gossip.isReachable(from.peer.self, to.peer.self)),
      transmit(from, to, arrive) {
        if (from === to) return to.run(arrive);

        const send = () => to.run(arrive, world.link.baseMs?.(from.index, to.index));
        if (world.machines === undefined) send();
        else world.machines.links.transmit(from.index, to.index, send);
      },
      watch: (listener) => {
        this.#checkLinks = listener;
      },
    };
  }

  #watchLinks(): void {
    this.#checkLinks?.();
    this.setTimer(noMachine, linkCheckMs, () => this.#watchLinks());
  }
}
