/** Starts, observes and summarizes the user's behaviour or program in one run of full peers. */
import type { BehaviourSettings } from '../../protocol/behaviour.ts';
import { type BehaviourProgram, FreshModule, OutsideReader, Realm } from '../behaviour/index.ts';
import { RandomStream } from '../clock/random.ts';
import { Thinker } from '../llm/index.ts';
import { ProgramHost } from '../programs/index.ts';
import type { RunResult } from '../scenario/model.ts';
import { AgentFigures } from './agent-figures.ts';
import type { PeerWorld, PeerWorldInit } from './peer-world.ts';
import { answersOf, type PeersScenario, settingsOfAgents } from './peers-scenario.ts';
import type { Witness } from './sim-agent.ts';
import { connectAgents } from './topology.ts';

export class OwnCode {
  readonly figures: AgentFigures;
  readonly #scenario: PeersScenario;
  readonly #random: RandomStream;
  readonly #outside = new OutsideReader();
  readonly #thinker: Thinker;
  readonly #settings: readonly BehaviourSettings[];
  /** Of a behaviour. */
  readonly #realm: Realm | undefined;
  readonly #module: FreshModule;
  /** Of a program. */
  #host: ProgramHost | undefined;

  readonly witness: Witness = {
    heard: (agent, message) => {
      if (message.type === 'error') this.figures.refuse(agent.name, message);
    },
    crashed: (place) => this.#host?.crashed(place),
  };

  constructor(scenario: PeersScenario, seed: number, program: BehaviourProgram) {
    this.#scenario = scenario;
    this.#random = RandomStream.fromSeed(seed);
    this.figures = new AgentFigures(scenario.peers);
    this.#thinker = new Thinker({ models: scenario.languageModels ?? {}, path: answersOf(scenario), seed });
    this.#realm = scenario.program === undefined ? new Realm(program, this.#outside) : undefined;
    this.#module = this.#realm?.module ?? new FreshModule(program, this.#outside);
    this.#settings = settingsOfAgents(scenario, seed, this.#outside);
  }

  describeAgents(): Pick<
    PeerWorldInit,
    'behaviour' | 'settings' | 'neighbours' | 'agentFigures' | 'thinker'
  > {
    const { topology = { kind: 'all' }, peers } = this.#scenario;
    return {
      behaviour: this.#realm?.make,
      settings: this.#settings,
      neighbours: connectAgents(topology, peers, this.#random.split('topology')),
      agentFigures: this.figures,
      thinker: this.#thinker,
    };
  }

  /** Call before the first node boots. Returns a function that starts the user's code on a booted node. */
  enter(world: PeerWorld, witness: Witness): (place: number) => void {
    if (this.#realm === undefined) {
      const host = new ProgramHost(this.#module, world, witness);
      this.#host = host;
      return (place) => host.start(place, this.#settings[place]);
    }
    const random = this.#random.split('environment');
    const every = (intervalMs: number, change: () => void): void => {
      world.kernel.schedule(world.nowMs + intervalMs, () => {
        if (world.isQuiet) return;
        change();
        every(intervalMs, change);
      });
    };
    const { peers: agentCount, settings = {} } = this.#scenario;
    this.#realm.makeEnvironment({ agentCount, settings, random: () => random.unit(), every });
    return (place) => world.join(place);
  }

  /** @param atMs virtual time since the start */
  observe(atMs: number): void {
    this.#realm?.observe(this.figures.forObserver(atMs));
  }

  /** The model's result, with the figures of the user's code and what it read. */
  complete(result: RunResult): RunResult {
    for (const id of this.#thinker.used) this.#outside.noteAnswer(id, answersOf(this.#scenario));
    const own = this.figures.result();
    const inUse = Object.entries(this.#module.fit(this.#scenario.settings)).filter(
      ([name, value]) =>
        Object(value) !== value && this.#settings.some((given) => (given[name] ?? value) === value),
    );
    // An agent's metric overrides a model metric of the same name.
    return {
      ...result,
      ...own,
      ownSettings: Object.fromEntries(inUse),
      metrics: { ...result.metrics, ...own.metrics },
      outside: this.#outside.noted(),
    };
  }
}
