/** Defines agents that run the steps of a drawn program, and notes what they do. */
import {
  type AgentDefinition,
  AmpError,
  defineAgent,
  defineSkill,
  defineTopic,
  type Self,
  type SkillWork,
  type Usage,
} from 'ampmesh/client';
import { sleep } from '../../../client/connection/index.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { agentCount, evaluate, type Step } from '../plans/program.ts';
import { type Action, chainOf, drawnAgentOf, type Frame, type History, pathOf } from './history.ts';
import { RequestSteps } from './request-steps.ts';

const head = (name: string) => ({ name, description: `Can ${name}`, llm: 'hide' }) as const;
export const skills = {
  act: defineSkill(head('act')),
  read: defineSkill({ ...head('read'), idempotent: true }),
  flow: defineSkill({ ...head('flow'), stream: true }),
  keep: defineSkill({ ...head('keep'), state: { name: 'ledger', initial: { ids: [] as string[] } } }),
};
export const news = defineTopic('news');

const nameOf = (at: number) => `w${at % agentCount}`;
const otherThan = (self: Self, at: number) => nameOf(nameOf(at) === self.name ? at + 1 : at);
const choiceOf = ({ dissenter }: Step, name: string) => (name === nameOf(dissenter!) ? 'no' : 'yes');
const onlyThinks = ({ op, of = [] }: Step): boolean =>
  ['llm', 'seq', 'par', 'nop'].includes(op) && of.every(onlyThinks);
const budgetOf = ({ budget }: Step) => (budget === undefined ? {} : { budget: { calls: budget } });
const noUsage: Usage = { calls: 0, tokens: 0, cost: 0, unknown: [] };

/** Work that may be cancelled takes this long, so that an orphan shows. */
const doomedMs = 9_000;
const tokensOfCall = 10;

export class Interpreter {
  readonly #history: History;
  readonly #requests: RequestSteps;
  /** The deadline of calls, if the default is too short. */
  readonly #longMs: number | undefined;
  readonly #busy = new Set<Action>();
  /** By the id of a part's order: how often its check has returned. */
  readonly #verdictCounts = new Map<string, number>();
  #frameCount = 0;

  constructor(history: History) {
    this.#history = history;
    this.#requests = new RequestSteps(history);
    this.#longMs = history.program.profile === 'slow' ? 280_000 : undefined;
  }

  /** An error in the handler of an event would end the test, so these decline instead. */
  define(at: number): AgentDefinition {
    const { orders, program } = this.#history;
    const { concurrency, hasOnMessage, budget, hasDefaultLimit } = program.agents[at]!;
    const handle = this.#handle.bind(this);
    const hasState = /"keyed"|"keep"/.test(JSON.stringify(program.jobs));

    const keep = skills.keep.handle((id, self, work) => {
      if (id === '') return work.state.ids.join();
      work.state.ids.push(id);
      return handle(id, self, 'keep', work);
    });

    return defineAgent({
      name: nameOf(at),
      ...(!hasDefaultLimit && { concurrency }),
      ...(budget && { budget: { calls: budget, per: 'ever' } }),
      skills: [
        skills.act.handle((id, self, work) =>
          id === '' ? sleep(500).then(() => '') : handle(id, self, 'act', work),
        ),
        skills.read.handle((id, self, work) => handle(id, self, 'read', work)),
        skills.flow.handle(async function* (id, self, work) {
          yield await handle(id, self, 'flow', work);
          for (let item = 1; item < orders.get(id)!.action.step.count!; item++) yield `${item}`;
        }),
        ...(hasState ? [keep] : []),
      ],
      onBid: ({ goal }, self) =>
        orders.get(goal)!.body
          ? handle(goal, self, 'bid').then(
              () => 0.6,
              () => undefined,
            )
          : 0.6,
      onBallot: ({ question }, self) => this.#vote(question, self),
      async onBroadcast({ text }, self) {
        // The question of a workflow can reach these agents too.
        const order = orders.get(text);
        if (order === undefined) return undefined;

        const { frame, step } = order.action;
        if (otherThan(frame.self, step.by!) !== self.name) return undefined;
        return handle(text, self, 'offer').then(
          (offer) => ({ offer, confidence: 0.5 }),
          () => undefined,
        );
      },
      ...(hasOnMessage && { onMessage: () => undefined }),
    });
  }

  /** The provider. A prompt is the id of an order, and a number. */
  async answer({ prompt, signal }: { prompt: string; signal: AbortSignal }) {
    const { action } = this.#history.orders.get(prompt.split(' ')[0]!)!;
    action.calls++;
    await this.#occupy(action, (ms) => sleep(ms, signal));
    action.tokens += tokensOfCall;
    return { text: 'llm', tokens: tokensOfCall };
  }

  /** Rejects with the action at which the job has failed. */
  runJob(self: Self, body: Step): Promise<string> {
    const frame: Frame = { id: `j${this.#frameCount++}`, kind: 'job', self, waits: new Set() };
    return this.#perform(body, frame, undefined, `${frame.id}.`);
  }

  #order(action: Action, body: Step | undefined, suffix = ''): string {
    const id = `${action.id}${suffix}`;
    this.#history.orders.set(id, { action, body, runs: this.#history.orders.get(id)?.runs ?? [] });
    return id;
  }

  async #handle(id: string, self: Self, kind: Frame['kind'], work?: SkillWork): Promise<string> {
    const { action: cause, body, runs } = this.#history.orders.get(id)!;
    // The attempts of one durable run share a frame. A part that is given again makes new runs, with bills of their own.
    const frameId = kind === 'keep' ? `${id}@${self.name} ${work!.id}` : `f${this.#frameCount++}`;
    const frame: Frame = { id: frameId, kind, self, cause, work, waits: new Set() };
    runs.push(frame);

    try {
      // The ids are inputs of a durable run's steps, so they must not depend on the agent that runs it.
      return await this.#perform(body!, frame, cause, `${kind === 'keep' ? id : frameId}.`);
    } catch (error) {
      const open = this.#history.actions.filter(
        (action) => action.frame === frame && !action.endedAt && !action.step.of,
      );
      frame.hasUnseenBranch = frame.waits.size === 0 && open.every(({ step }) => step.op !== 'llm');
      cause.culprit ??= fieldsOf(error).culprit as Action | undefined;
      throw error;
    }
  }

  async #vote(id: string, self: Self): Promise<string | undefined> {
    const { step } = this.#history.orders.get(id)!.action;
    if (self.name === nameOf(step.by!)) {
      const value = await this.#handle(id, self, 'ballot').catch(() => undefined);
      if (value === undefined) return undefined;
      if (value !== evaluate(step.of![0]!)) this.#history.breach('wrong value', value);
    }
    return choiceOf(step, self.name);
  }

  async #perform(step: Step, frame: Frame, parent: Action | undefined, id: string): Promise<string> {
    const action: Action = { id, step, frame, parent, startedAt: performance.now(), calls: 0, tokens: 0 };
    this.#history.actions.push(action);
    const waitsForOthers = step.of
      ? !['seq', 'par', 'queue', 'lock'].includes(step.op)
      : step.op === 'who' || step.op === 'ask';
    if (waitsForOthers) frame.waits.add(action);

    try {
      const value = await this.#run(action);
      return step.budget === undefined ? value : step.op;
    } catch (error) {
      action.error = error;
      // Whatever fails below a budget may have failed for it. The totals are checked instead.
      const isOwnFailure = error instanceof AmpError && ['AMP-1407', 'AMP-1857'].includes(error.code);
      if (step.budget !== undefined && isOwnFailure && (action.usage?.calls ?? 0) >= step.budget) {
        return step.op;
      }

      const culprit = fieldsOf(error).culprit ?? action.culprit ?? action;
      throw Object.defineProperty(new Error((error as Error).message), 'culprit', { value: culprit });
    } finally {
      action.endedAt = performance.now();
      action.wasStopped = frame.self.signal.aborted;
      frame.waits.delete(action);
    }
  }

  async #run(action: Action): Promise<string> {
    const { id, step, frame } = action;
    const { self, work } = frame;
    const child = (at: number) => this.#perform(step.of![at]!, frame, action, `${id}${at}`);

    switch (step.op) {
      case 'nop':
        return step.op;
      case 'throw':
        await sleep(step.ms!);
        throw new Error('planned');
      case 'work':
        await this.#occupy(action, (ms) => (work ? sleep(ms, work.signal) : self.sleep(ms)));
        return step.op;
      case 'llm':
        return this.#think(action);
      case 'claim':
        return self.graph.claim(`Claim ${id}`).then(() => step.op);
      case 'trace':
        return self.traces.deposit('spot', { amount: 1, halfLifeMs: 86_400_000 }).then(() => step.op);
      case 'publish':
        return self.publish(news, id).then(() => step.op);
      case 'who':
      case 'ask':
      case 'show':
      case 'wait':
        return this.#requests.run(action);
      case 'queue':
      case 'lock':
        return this.#requests.share(action, () => child(0));
      case 'seq':
        return `seq(${await child(0)},${await child(1)})`;
      case 'par':
        return `par(${await Promise.all([child(0), child(1)])})`;
      case 'stream':
        return this.#stream(action, () => child(1));
      case 'team':
        return this.#hire(action);
      case 'vote':
      case 'bft':
        return this.#decide(action);
      case 'cast':
        return this.#broadcast(action);
      case 'cancel':
      case 'fail':
        return this.#abandon(action);
      default:
        return this.#call(action);
    }
  }

  /** An agent whose own budget is used up does without its LLM. */
  async #think(action: Action): Promise<string> {
    const id = this.#order(action, undefined);
    try {
      for (let at = 0; at < action.step.count!; at++) await action.frame.self.llm(`${id} ${at}`);
    } catch (error) {
      if (!(error instanceof AmpError) || error.code !== 'AMP-2102' || error.facts.isOfCoalition) throw error;
    }
    return 'llm';
  }

  /** Uses the agent's scarce resource. */
  async #occupy(action: Action, wait: (ms: number) => Promise<void>): Promise<void> {
    const { frame, step } = action;
    const isDoomed =
      step.count !== 12 && chainOf(action).some((action) => ['cancel', 'fail'].includes(action.step.op));

    if (frame.work) {
      this.#busy.add(action);
      // A handler that awaits a call in another branch holds no place, and nor do the branches of a failed one.
      const holdsPlace = (action: Action) =>
        action.frame.self.signal === frame.self.signal &&
        action.frame.hasUnseenBranch === undefined &&
        [...action.frame.waits].every((other) => chainOf(action).includes(other));
      const frames = new Set([...this.#busy].filter(holdsPlace).map((action) => action.frame));
      const { concurrency, hasDefaultLimit } = drawnAgentOf(this.#history, frame)!;
      if (frames.size > concurrency && !hasDefaultLimit) this.#history.breach('concurrency', pathOf(action));
    }

    try {
      await wait(isDoomed ? doomedMs : step.ms!);
    } finally {
      this.#busy.delete(action);
      action.idleAt = performance.now();
    }
  }

  #route(action: Action) {
    const { step, frame } = action;
    const to = step.to === undefined ? undefined : otherThan(frame.self, step.to);
    return {
      ...(to && { to }),
      ...(this.#longMs && { timeoutMs: this.#longMs }),
      ...this.#requests.optionsOf(action),
    };
  }

  async #call(action: Action): Promise<string> {
    const { step, frame } = action;
    const onUsage = (usage: Usage) => void Object.assign(action, { usage });
    const init = { ...this.#route(action), ...budgetOf(step), ...(step.budget && { onUsage }) };
    const id = this.#order(action, step.of![0]);
    action.limitMs = this.#longMs ?? 60_000;

    if (step.op !== 'keyed') {
      const skill = step.skill === 'read' ? skills.read : skills.act;
      return `${step.op}(${await frame.self.call(skill, id, { ...init, durable: step.op === 'mail' })})`;
    }
    action.key = `${step.key ?? id}`;
    return `keyed(${await frame.self.call(skills.keep, id, { ...init, key: action.key })})`;
  }

  async #stream(action: Action, loopBody: () => Promise<string>): Promise<string> {
    const { step, frame } = action;
    const items: string[] = [];
    let looped: string | undefined;

    for await (const item of frame.self.stream(
      skills.flow,
      this.#order(action, step.of![0]),
      this.#route(action),
    )) {
      items.push(item);
      looped ??= await loopBody();
    }
    if (items.length !== step.count || items.some((item, at) => at > 0 && item !== `${at}`)) {
      this.#history.breach('stream items', items);
    }
    return `stream(${items[0]},${looped})`;
  }

  async #hire(action: Action): Promise<string> {
    const { step, frame } = action;
    const goal = this.#order(action, step.bidMs ? { op: 'llm', count: 1, ms: step.bidMs } : undefined);
    const parts = step.of!.map((body, at) => {
      const id = this.#order(action, body, `p${at}`);
      return step.skill === 'keep' ? skills.keep.with(id, { key: id }) : skills[step.skill!].with(id);
    });
    action.limitMs = 305_000;

    try {
      const keyed = Object.fromEntries(parts.map((part, at) => [`p${at}`, part]));
      const { results, usage = noUsage } = await frame.self.formCoalition({
        goal,
        parts: keyed,
        ...this.#requests.optionsOf(action),
        ...budgetOf(step),
        ...(step.check && { check: (_, { key }, self) => this.#check(action, String(key), self) }),
      });
      action.usage = usage;

      const hasPassed = (key: string) => this.#countVerdicts(action, key) > step.check!.refusalCount;
      if (step.check && !Object.keys(results).every(hasPassed)) {
        this.#history.breach('a result has not passed its check', pathOf(action));
      }
      return `team(${Object.values(results)})`;
    } catch (error) {
      if (error instanceof AmpError && error.facts.missing) {
        action.usage = (error.facts.usage as Usage) ?? noUsage;
      }
      throw error;
    }
  }

  #countVerdicts({ id }: Action, key: string): number {
    return this.#verdictCounts.get(id + key) ?? 0;
  }

  async #check(action: Action, key: string, self: Self): Promise<boolean> {
    const { refusalCount, ms } = action.step.check!;
    if (ms !== undefined) {
      await this.#handle(this.#order(action, { op: 'llm', count: 1, ms }, 'c'), self, 'check');
    }

    const count = this.#countVerdicts(action, key) + 1;
    this.#verdictCounts.set(action.id + key, count);
    if (count > this.#history.orders.get(action.id + key)!.runs.length && !this.#history.plan.faults.length) {
      this.#history.breach('a result is checked twice', pathOf(action));
    }
    return count > refusalCount;
  }

  async #decide(action: Action): Promise<string> {
    const { step, frame } = action;
    action.limitMs = 315_000;

    const {
      outcome,
      reason,
      ballots,
      missing,
      usage = noUsage,
    } = await frame.self.decide({
      question: this.#order(action, step.of![0]),
      options: ['yes', 'no'],
      voters: step.voters!.map(nameOf),
      rule: step.op === 'bft' ? 'byzantine' : 'majority',
      tieBreak: false,
      ...budgetOf(step),
    });
    action.usage = usage;

    for (const [name, [choice]] of Object.entries(ballots)) {
      if (choice && choice !== choiceOf(step, name)) this.#history.breach('mixed ballots', pathOf(action));
    }
    if (outcome === 'undecided') throw new AmpError('AMP-1857', `undecided: ${reason}, missing ${missing}`);
    if (outcome !== 'yes') this.#history.breach('wrong outcome', pathOf(action));
    return evaluate(step);
  }

  async #broadcast(action: Action): Promise<string> {
    const body = action.step.of![0]!;
    const waitMs = onlyThinks(body) ? undefined : (this.#longMs ?? 40_000);
    action.limitMs = waitMs ?? 300_000;

    const [first] = await action.frame.self.broadcast(this.#order(action, body), waitMs ? { waitMs } : {});
    if (first === undefined) throw new Error('no offer');
    return `cast(${first.offer})`;
  }

  /** `cancel` leaves a call. `fail` calls a handler with two branches, of which one throws. */
  async #abandon(action: Action): Promise<string> {
    const { op, ms = 0, isTimeout, of: [inner] = [] } = action.step;
    const body: Step = op === 'fail' ? { op: 'par', of: [inner!, { op: 'throw', ms }] } : inner!;
    const limit = isTimeout ? { timeoutMs: ms } : { signal: AbortSignal.timeout(ms) };
    if (op === 'cancel') action.limitMs = ms;

    const init = { ...this.#route(action), ...(op === 'cancel' && limit) };
    await Promise.allSettled([action.frame.self.call(skills.act, this.#order(action, body), init)]);
    return op;
  }
}
