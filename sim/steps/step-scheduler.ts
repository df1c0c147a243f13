/** Runs a stepped model: creates its agents, activates them in each step, and delivers their messages. */
import type { BehaviourSettings } from '../../protocol/behaviour.ts';
import type { StepAgent, StepWorld } from '../../protocol/study.ts';
import { enterAgent, type Realm, rejectPromise } from '../behaviour/index.ts';
import type { RandomStream } from '../clock/random.ts';
import type { AgentFigures } from '../peers/agent-figures.ts';
import { Space } from './space.ts';
import { SharedContext, type StepState } from './step-context.ts';
import type { StepScenario } from './step-keys.ts';
import { type StepClock, StepLinks } from './step-links.ts';
import { TraceField } from './trace-field.ts';

export interface StepSchedulerInit {
  readonly scenario: StepScenario & { readonly settings?: BehaviourSettings };
  readonly realm: Realm;
  /** The settings of each agent. */
  readonly settings: readonly BehaviourSettings[];
  readonly neighbours: StepState['neighbours'];
  readonly figures: AgentFigures;
  readonly random: RandomStream;
}

/** Limit on the messages that are delivered at one moment, including replies. They take about 24 bytes each. */
const messagesMax = 10_000_000;

/** Agents that are loaded into the CPU's cache together. */
const prefetchCount = 64;

export class StepScheduler {
  readonly state: StepState;
  readonly links = new StepLinks(
    (from, to, content) => this.#isOver || this.#call(to, 'on', { from, content }),
  );
  readonly #init: StepSchedulerInit;
  readonly #context: SharedContext;
  readonly #order: Int32Array;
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
    const { scenario, realm, settings, neighbours, figures, random } = init;
    const { space, fields = {} } = scenario;
    const agentCount = settings.length;
    this.#init = init;
    this.state = {
      step: 0,
      current: 0,
      agentCount,
      agents: new realm.module.global.Array(),
      List: realm.module.global.Array,
      space: space && new Space(space, agentCount, random.split('space')),
      fields: Object.entries(fields).map(([name, own]) => new TraceField(name, own, space!)),
      figures,
      random: random.split('agents'),
      neighbours,
      post: (to, content) => this.#post(to, content),
    };
    this.#context = new SharedContext(this.state);
    this.#order = new Int32Array(agentCount).map((_, agent) => agent);
    this.#orderRandom = random.split('order');
    const own = random.split('environment');
    realm.makeEnvironment(
      {
        ...this.describeWorld(),
        settings: scenario.settings ?? {},
        random: () => own.unit(),
        every: (interval, change) => {
          if (!Number.isInteger(interval))
            throw new RangeError(`\`every\` needs a whole number of steps, not ${interval}`);
          this.#changes.push({ interval, change });
        },
      },
      'step',
    );
    for (let index = 0; index < agentCount; index++) {
      const agent = realm.makeStepAgent(index, agentCount, settings[index]!);
      this.#hasAdvance ||= agent.advance !== undefined;
      this.state.agents.push(agent);
    }
  }

  /** Warnings about the run so far. */
  get notes(): readonly string[] {
    return this.state.fields
      .filter(({ isOverdrawn }) => isOverdrawn)
      .map(
        ({ name }) =>
          `Simultaneous agents took more from a cell of the field "${name}" than it had, so it became negative. For a resource that agents compete for, use \`activation: random\`.`,
      );
  }

  /** The part of the context that the environment and the observer get. */
  describeWorld(): Omit<StepWorld, 'step'> {
    const { agentCount, agents, space, field, positionOf } = this.#context;
    return { agentCount, agents, space, field, positionOf };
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
    for (let agent = 0; agent < state.agentCount; agent++)
      if (state.agents[agent]!.start !== undefined) this.#call(agent, 'start');
    this.#deliver();
    while (!observe(state.step) && state.step < steps) {
      state.step++;
      if (activation === 'simultaneous') this.#stepTogether();
      else this.#stepInTurn();
      clock?.kernel.runUntil(startMs + state.step * clock.stepMs);
      for (const field of state.fields) field.update();
      for (const { interval, change } of this.#changes) if (state.step % interval === 0) change();
    }
    this.#isOver = true;
  }

  #stepInTurn(): void {
    const order = this.#orderRandom.shuffle(this.#order);
    const clock = this.#clock;
    const startMs = clock?.kernel.nowMs() ?? 0;
    for (let turn = 0; turn < order.length; turn++) {
      if (turn % prefetchCount === 0) this.#prefetch(turn);
      const agent = order[turn]!;
      if (clock !== undefined) {
        clock.kernel.runUntil(startMs + Math.floor((turn * clock.stepMs) / order.length));
        if (!clock.isUp(agent)) continue;
      }
      this.#call(agent, 'step');
      if (this.#hasAdvance) this.#call(agent, 'advance');
      if (this.#mailLength > 0) this.#deliver();
    }
  }

  /**
   * Checks the next agents in one tight loop, in which the CPU overlaps their cache misses. In a random order, those
   * misses otherwise take most of a large run's time.
   */
  #prefetch(turn: number): void {
    const { agents } = this.state;
    const order = this.#order;
    const end = Math.min(order.length, turn + prefetchCount);
    for (let at = turn; at < end; at++)
      if (typeof agents[order[at]!]?.step !== 'function')
        this.#init.realm.module.fail(order[at]!, new TypeError('Its handler `step` was overwritten'));
  }

  #stepTogether(): void {
    const { space, fields, agentCount } = this.state;
    const clock = this.#clock;
    const shared = [...fields, ...(space === undefined ? [] : [space])];
    for (const part of shared) part.hold();
    for (let agent = 0; agent < agentCount; agent++)
      if (clock?.isUp(agent) ?? true) this.#call(agent, 'step');
    for (let agent = 0; agent < agentCount && this.#hasAdvance; agent++)
      if (clock?.isUp(agent) ?? true) this.#call(agent, 'advance');
    for (const part of shared) part.commit();
    this.#deliver();
  }

  #post(to: number, content: unknown): void {
    const { agents, current } = this.state;
    if (agents[to]!.on === undefined)
      throw new TypeError(`Agent a${to} cannot receive a message, because it has no handler \`on\``);
    if (this.#clock !== undefined) return this.links.send(current, to, content);
    if (this.#mailLength === 3 * messagesMax)
      throw new RangeError(
        `Agents sent over ${messagesMax} messages at one moment. Check for replies that never end`,
      );
    this.#mail[this.#mailLength++] = current;
    this.#mail[this.#mailLength++] = to;
    this.#mail[this.#mailLength++] = content;
  }

  /** Delivers the waiting messages in the order of sending, and then the replies to them. */
  #deliver(): void {
    const mail = this.#mail;
    for (let at = 0; at < this.#mailLength; at += 3)
      this.#call(mail[at + 1] as number, 'on', { from: mail[at] as number, content: mail[at + 2] });
    this.#mailLength = 0;
  }

  #call(index: number, handler: keyof StepAgent, message?: { from: number; content: unknown }): void {
    const { module } = this.#init.realm;
    const agent = this.state.agents[index]!;
    this.state.current = index;
    enterAgent(index);
    let answer: unknown;
    try {
      // Each handler has its own call site, which V8 optimizes much better than `agent[handler]`.
      if (handler === 'step') answer = agent.step(this.#context);
      else if (handler === 'on') answer = agent.on!(message!, this.#context);
      else if (handler === 'advance') answer = agent.advance?.(this.#context);
      else answer = agent.start!(this.#context);
    } catch (error) {
      module.fail(index, error);
    }
    module.leave();
    if (answer !== undefined) rejectPromise(module, index, handler, answer);
  }
}
