/** Runs a stepped model: creates its agents, activates them in each step, and delivers their messages. */

import { fieldsOf } from '../../protocol/fields-of.ts';
import type { BehaviourSettings } from '../../protocol/programs/behaviour.ts';
import type { Position, StepAgent, StepWorld } from '../../protocol/programs/study.ts';
import { badBehaviour, enterAgent, noAgent, type Realm, rejectPromise } from '../behaviour/index.ts';
import type { RandomStream } from '../clock/random.ts';
import type { Thinker } from '../llm/index.ts';
import type { AgentFigures } from '../peers/agent-figures.ts';
import { Roster } from './roster.ts';
import { Space } from './space.ts';
import { SharedContext, type StepState } from './step-context.ts';
import { listStages, type Stage, type StepScenario } from './step-keys.ts';
import { type StepClock, StepLinks } from './step-links.ts';
import { StepLlm } from './step-llm.ts';
import { TraceField } from './trace-field.ts';

export interface StepSchedulerInit {
  readonly scenario: StepScenario & { readonly settings?: BehaviourSettings };
  readonly realm: Realm;
  /** The settings of each agent. */
  readonly settings: readonly BehaviourSettings[];
  readonly neighbours: StepState['neighbours'];
  readonly figures: AgentFigures;
  readonly random: RandomStream;
  /** Set if the scenario has LLMs, which allows async handlers. */
  readonly thinker?: Thinker | undefined;
}

/** Limit on the messages that are delivered at one moment, including replies. They take about 24 bytes each. */
const messagesMax = 10_000_000;

/** The most agents that live at once, and in a whole run. A removed agent still takes about 100 bytes. */
const livingMax = 2_000_000;
const bornMax = 10_000_000;

/** Agents that are loaded into the CPU's cache together. */
const prefetchCount = 64;

const asyncAdvice = 'only a scenario with `languageModels` allows that';

export class StepScheduler {
  readonly state: StepState;
  readonly links = new StepLinks((from, to, content) => {
    if (!this.#isOver) this.#call(to, 'on', { from, content });
  });
  readonly #llm: StepLlm | undefined;
  readonly #init: StepSchedulerInit;
  readonly #context: SharedContext;
  readonly #stages: readonly Stage[];
  /** The agents of each stage in their last order, and the number of births and deaths until then. */
  readonly #orders = new Map<Stage, { readonly changeCount: number; readonly order: Int32Array }>();
  /** By index. A newborn agent has its parent's. */
  readonly #settings: BehaviourSettings[];
  #hasLostMail = false;
  readonly #orderRandom: RandomStream;
  readonly #changes: { readonly interval: number; change(): void }[] = [];
  /** The sender, the receiver and the content of each message that waits. The first {@link #mailLength} entries count. */
  readonly #mail: unknown[] = [undefined];
  #mailLength = 0;
  #hasAdvance = false;
  /** Set in the light and the full mode. */
  #clock: StepClock | undefined;
  #isOver = false;

  /** Creates the environment and the agents. @throws AmpError AMP-1506, AMP-1905, AMP-1907 */
  constructor(init: StepSchedulerInit) {
    const { scenario, realm, settings, neighbours, figures, random, thinker } = init;
    const { space, fields = {} } = scenario;
    const agentCount = settings.length;
    const roster = new Roster(Object.keys(scenario.kinds ?? {}), realm.module.global.Array);
    figures.follow(roster);
    this.#init = init;
    this.#llm = thinker && new StepLlm(realm.module, thinker, (agent) => roster.agents[agent] !== undefined);
    this.#settings = [...settings];
    this.#stages = listStages(scenario);
    this.state = {
      step: 0,
      current: 0,
      roster,
      List: realm.module.global.Array,
      space: space && new Space(space, agentCount, random.split('space')),
      fields: Object.entries(fields).map(([name, own]) => new TraceField(name, own, space!)),
      figures,
      random: random.split('agents'),
      neighbours,
      transcript: thinker?.transcript ?? [],
      ask: (speaker, prompt, options) => {
        if (this.#llm !== undefined) return this.#llm.ask(this.state.current, speaker, prompt, options);
        throw new TypeError('`llm` needs `languageModels` in the scenario');
      },
      post: (to, content) => this.#post(to, content),
      spawn: (parent, properties, position) => this.#spawn(parent, properties, position),
    };
    this.#context = new SharedContext(this.state, agentCount);
    this.#orderRandom = random.split('order');
    const own = random.split('environment');
    // The environment keeps its context for the whole run.
    const world = Object.defineProperties(this.describeWorld(), {
      agents: { get: () => roster.livingAgents },
      agentCount: { get: () => this.describeWorld().agentCount },
    });
    realm.makeEnvironment(
      Object.assign(world, {
        settings: scenario.settings ?? {},
        random: () => own.unit(),
        every: (interval: number, change: () => void) => {
          if (!Number.isInteger(interval)) {
            throw new RangeError(`\`every\` needs a whole number of steps, not ${interval}`);
          }
          this.#changes.push({ interval, change });
        },
      }),
      'step',
    );
    for (const [kind, count] of Object.values(scenario.kinds ?? { agentCount }).entries()) {
      for (let made = 0; made < count; made++) this.#add(kind, agentCount);
    }
    roster.complete();
    for (const { kind, handler } of this.#stages) {
      if (kind === undefined && !roster.agents.some((agent) => hasHandler(agent, handler))) {
        throw badBehaviour(`the stage \`${handler}\` is neither a kind nor a function of any agent`, 'code');
      }
    }
  }

  #add(kind: number, agentCount: number): StepAgent {
    const { realm, scenario } = this.#init;
    const { roster } = this.state;
    const index = roster.agents.length;
    const name = roster.kindNames[kind];
    const handlers =
      scenario.stages && this.#stages.filter((stage) => stage.kind === kind).map(({ handler }) => handler);
    const agent = realm.makeStepAgent(index, agentCount, this.#settings[index]!, name, handlers);
    if (name !== undefined) Object.assign(agent, { kind: name });
    this.#hasAdvance ||= agent.advance !== undefined;
    roster.add(agent, kind);
    return agent;
  }

  #spawn(parent: number, properties: { readonly kind?: string } = {}, position?: Position): StepAgent {
    const { roster, space, random, neighbours, current } = this.state;
    const { kindNames } = roster;
    const index = roster.agents.length;
    if (index < this.#init.settings.length) {
      throw new TypeError('`spawn` cannot be called before the first agents exist');
    }
    if (this.#clock !== undefined || neighbours !== undefined) {
      throw new TypeError(
        '`spawn` needs `mode: stepped` and no `topology`, because a new agent has no node and no edges',
      );
    }
    if (roster.count >= livingMax || index >= bornMax) {
      throw new RangeError(`A run can have ${livingMax} agents at once, and ${bornMax} in all`);
    }
    const kind =
      kindNames.length === 0 ? 0 : kindNames.indexOf(properties.kind ?? kindNames[roster.kinds[parent]!]!);
    if (kind < 0) {
      throw new RangeError(
        `\`spawn\` needs a \`kind\` among ${kindNames.join(', ')}, not ${properties.kind}`,
      );
    }
    this.#settings[index] = this.#settings[parent] ?? this.#init.scenario.settings ?? {};
    space?.add(index, position ?? (parent === noAgent ? space.drawPosition(random) : this.#context));
    const agent = Object.assign(this.#add(kind, roster.count + 1), properties);
    if (agent.born !== undefined) this.#call(index, 'born');
    this.state.current = current;
    enterAgent(parent);
    return agent;
  }

  /** Warnings about the run so far. */
  get notes(): readonly string[] {
    const overdrawn = this.state.fields
      .filter(({ isOverdrawn }) => isOverdrawn)
      .map(
        ({ name }) =>
          `Simultaneous agents took more from a cell of the field "${name}" than it had, so it became negative. For a resource that agents compete for, use \`activation: random\`.`,
      );
    return [...overdrawn, ...(this.#hasLostMail ? ['Messages to removed agents were dropped.'] : [])];
  }

  /** The part of the context that the environment and the observer get. */
  describeWorld(): Omit<StepWorld, 'step'> {
    return this.#context.describeWorld();
  }

  /**
   * Runs all steps.
   * @param observe called before the first step and after each. It returns whether the run is over.
   * @param clock spreads each step over virtual time, and makes messages use the {@link links}
   */
  run(observe: (step: number) => boolean, clock?: StepClock): void {
    const { state } = this;
    const { steps = 0, activation } = this.#init.scenario;
    const startMs = clock?.kernel.nowMs() ?? 0;
    this.#clock = clock;
    for (let agent = 0; agent < this.#init.settings.length; agent++) {
      if (state.roster.agents[agent]?.start !== undefined) this.#call(agent, 'start');
    }
    this.#deliver();
    this.#settle();
    while (!observe(state.step) && state.step < steps) {
      state.step++;
      for (const [at, stage] of this.#stages.entries()) {
        if (activation === 'simultaneous') this.#stepTogether(stage);
        else this.#stepInTurn(stage);
        clock?.kernel.runUntil(
          startMs + Math.floor((state.step - 1 + (at + 1) / this.#stages.length) * clock.stepMs),
        );
        this.#settle();
      }
      for (const field of state.fields) field.update();
      for (const { interval, change } of this.#changes) if (state.step % interval === 0) change();
      this.#settle();
    }
    this.#isOver = true;
  }

  #listAgents(stage: Stage): Int32Array {
    const { agents, kinds, living, count } = this.state.roster;
    const changeCount = 2 * agents.length - count;
    const known = this.#orders.get(stage);
    if (known?.changeCount === changeCount) return known.order;
    const order = new Int32Array(
      living.filter((index) =>
        stage.kind === undefined
          ? this.#init.scenario.stages === undefined || hasHandler(agents[index], stage.handler)
          : kinds[index] === stage.kind,
      ),
    );
    this.#orders.set(stage, { changeCount, order });
    return order;
  }

  #stepInTurn(stage: Stage): void {
    const isStep = stage.handler === 'step';
    const order = this.#orderRandom.shuffle(this.#listAgents(stage));
    const clock = this.#clock;
    const startMs = clock?.kernel.nowMs() ?? 0;
    for (let turn = 0; turn < order.length; turn++) {
      if (isStep && turn % prefetchCount === 0) this.#prefetch(order, turn);
      const agent = order[turn]!;
      if (clock !== undefined) {
        clock.kernel.runUntil(
          startMs + Math.floor((turn * clock.stepMs) / order.length / this.#stages.length),
        );
        if (!clock.isUp(agent)) continue;
      }
      if (this.#llm !== undefined) {
        this.#takeAsyncTurn(agent, stage.handler);
        continue;
      }
      if (isStep) this.#call(agent, 'step');
      else this.#call(agent, stage.handler);
      if (isStep && this.#hasAdvance) this.#call(agent, 'advance');
      if (this.#mailLength > 0) this.#deliver();
    }
    this.#settle();
  }

  #takeAsyncTurn(agent: number, handler: string): void {
    const advance =
      handler === 'step' && this.#hasAdvance ? () => this.#callAsync(agent, 'advance') : undefined;
    this.#callAsync(agent, handler, undefined, advance);
    this.#deliver();
    if (this.#init.scenario.activation === 'sequential') this.#settle();
  }

  /** Lets all handlers that wait for an LLM finish. */
  #settle(holdsMail = false): void {
    this.#llm?.settle(
      (agent) => {
        this.state.current = agent;
      },
      () => holdsMail || this.#deliver(),
    );
  }

  /**
   * Checks the next agents in one tight loop, in which the CPU overlaps their cache misses. In a random order, those
   * misses otherwise take most of a large run's time.
   */
  #prefetch(order: Int32Array, turn: number): void {
    const { agents } = this.state.roster;
    const end = Math.min(order.length, turn + prefetchCount);
    for (let at = turn; at < end; at++) {
      if (typeof agents[order[at]!]?.step !== 'function' && agents[order[at]!] !== undefined) {
        this.#init.realm.module.fail(order[at]!, new TypeError('Its handler `step` was overwritten'));
      }
    }
  }

  #stepTogether(stage: Stage): void {
    const { space, fields } = this.state;
    const order = this.#listAgents(stage);
    const clock = this.#clock;
    const shared = [...fields, ...(space === undefined ? [] : [space])];
    for (const part of shared) part.hold();
    for (const agent of order) if (clock?.isUp(agent) ?? true) this.#call(agent, stage.handler);
    this.#settle(true);
    if (this.#hasAdvance && stage.handler === 'step') {
      for (const agent of order) if (clock?.isUp(agent) ?? true) this.#call(agent, 'advance');
    }
    this.#settle(true);
    for (const part of shared) part.commit();
    this.#deliver();
    this.#settle();
  }

  #post(to: number, content: unknown): void {
    const { roster, current } = this.state;
    const receiver = roster.agents[to];
    if (receiver !== undefined && receiver.on === undefined) {
      throw new TypeError(`Agent a${to} cannot receive a message, because it has no handler \`on\``);
    }
    if (this.#clock !== undefined) return this.links.send(current, to, content);
    if (this.#mailLength === 3 * messagesMax) {
      throw new RangeError(
        `Agents sent over ${messagesMax} messages at one moment. Check for replies that never end`,
      );
    }
    this.#mail[this.#mailLength++] = current;
    this.#mail[this.#mailLength++] = to;
    this.#mail[this.#mailLength++] = content;
  }

  /** Delivers the waiting messages in the order of sending, and then the replies to them. */
  #deliver(): void {
    const mail = this.#mail;
    for (let at = 0; at < this.#mailLength; at += 3) {
      this.#call(mail[at + 1] as number, 'on', { from: mail[at] as number, content: mail[at + 2] });
    }
    this.#mailLength = 0;
  }

  #call(index: number, handler: string, message?: { from: number; content: unknown }): void {
    if (this.#llm !== undefined) return this.#callAsync(index, handler, message);
    const { module } = this.#init.realm;
    const agent = this.state.roster.agents[index];
    if (agent === undefined) {
      this.#hasLostMail ||= handler === 'on';
      return;
    }
    this.state.current = index;
    enterAgent(index);
    let answer: unknown;
    try {
      // Each handler has its own call site, which V8 optimizes much better than `agent[handler]`.
      if (handler === 'step') answer = agent.step(this.#context);
      else if (handler === 'on') answer = agent.on!(message!, this.#context);
      else if (handler === 'advance') answer = agent.advance?.(this.#context);
      else answer = Reflect.get(agent, handler).call(agent, this.#context);
    } catch (error) {
      module.fail(index, error);
    }
    module.leave();
    if (answer !== undefined) rejectPromise(module, index, handler, answer, asyncAdvice);
  }

  /** @param then called once the handler has finished */
  #callAsync(index: number, handler: string, message?: object, then?: () => void): void {
    const agent = this.state.roster.agents[index];
    this.#hasLostMail ||= agent === undefined && handler === 'on';
    if (agent === undefined) return;
    this.state.current = index;
    const given = message === undefined ? [this.#context] : [message, this.#context];
    this.#llm!.run(index, handler, () => Reflect.get(agent, handler)?.apply(agent, given), then);
  }
}

function hasHandler(agent: StepAgent | undefined, name: string): boolean {
  return typeof fieldsOf(agent)[name] === 'function';
}
