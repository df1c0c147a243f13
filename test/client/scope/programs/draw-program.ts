/** Draws a nested program, and gives its value on paper. It imports nothing of the mesh. */

export const profiles = ['healthy', 'tight', 'slow', 'upgrade', 'slow-upgrade', 'faults'] as const;
export type Profile = (typeof profiles)[number];

const nestings = [
  'call',
  'mail',
  'stream',
  'keyed',
  'team',
  'vote',
  'bft',
  'cast',
  'cancel',
  'fail',
  'par',
] as const;
const effects = ['claim', 'trace', 'publish'] as const;
const traits = [
  'loop',
  'bid',
  'budget',
  'mailBidder',
  'keyedPart',
  'long',
  'agentBudget',
  ...effects,
] as const;
type Feature = (typeof nestings)[number] | (typeof traits)[number];

export interface Step {
  readonly op:
    | (typeof nestings)[number]
    | (typeof effects)[number]
    | 'seq'
    | 'nop'
    | 'throw'
    | 'work'
    | 'llm'
    | 'who'
    | 'ask'
    | 'show'
    | 'wait'
    | 'queue'
    | 'lock';
  readonly of?: readonly Step[];
  readonly ms?: number;
  /** The items of a stream, or the LLM calls of `llm`. */
  readonly count?: number;
  /** `read` is idempotent, and `keep` has state. */
  readonly skill?: 'act' | 'read' | 'keep';
  /** The agent that a call names. */
  readonly to?: number | undefined;
  readonly key?: number | undefined;
  /** In LLM calls. */
  readonly budget?: number | undefined;
  readonly bidMs?: number | undefined;
  /** The check of a coalition refuses each part so often. It first asks an LLM, if it has `ms`. */
  readonly check?: { readonly refusalCount: number; readonly ms: number | undefined };
  readonly voters?: readonly number[];
  /** The voter or listener that runs the inner step. */
  readonly by?: number;
  readonly dissenter?: number;
  readonly isTimeout?: boolean;
}

export interface DrawnAgent {
  readonly concurrency: number;
  /** Its machine, or those of its replicas. */
  readonly nodes: number | readonly number[];
  /** Such an agent bids by mail. */
  readonly hasOnMessage: boolean;
  /** The LLM calls of each replica. */
  readonly budget: number | undefined;
  /** It writes no `concurrency`. */
  readonly hasDefaultLimit?: boolean;
  /** The agent ties each queued job to its request, with `work.scope` or Python's `task.scope()`. */
  readonly isScoped?: boolean;
  readonly isThin?: boolean;
}

export interface Fault {
  readonly kind: 'upgrade' | 'crash' | 'freeze' | 'cut' | 'kill';
  readonly target: number;
  readonly atMs: number;
  readonly forMs: number;
}

export interface ClockFault {
  readonly node: number;
  readonly aheadMs: number;
  /** Without it, the clock is wrong before the agents start. */
  readonly atMs?: number;
}

export interface Program {
  readonly seed: number;
  readonly profile: Profile;
  readonly agents: readonly DrawnAgent[];
  readonly jobs: readonly { readonly atMs: number; readonly body: Step }[];
  readonly faults: readonly Fault[];
  /** Each job has a user and a listener of its own. */
  readonly hasRequests?: boolean;
  readonly clocks?: readonly ClockFault[];
  /** The nodes of the mesh that stand for the agents' machines. @default 1 to 4, of 5 */
  readonly machines?: readonly number[];
  readonly machineCount?: number;
}

export const agentCount = 4;
const depthMax = 3;

const times = <Item>(length: number, make: (at: number) => Item) =>
  Array.from({ length }, (_, at) => make(at));

export class Draw {
  #state: number;
  readonly #profile: Profile;
  readonly #features: readonly Feature[];

  constructor(seed: number, profile: Profile) {
    this.#state = Math.imul(seed, 0x9e3779b1);
    this.#profile = profile;
    // Each seed uses only some features, so that one frequent bug does not hide the others.
    this.#features = [...nestings, ...traits].filter(() => this.chance(0.55));
  }

  below(count: number): number {
    this.#state = (this.#state + 0x9e3779b9) | 0;
    const mixed = Math.imul(this.#state ^ (this.#state >>> 16), 0x85ebca6b);
    return Math.floor(((Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35) >>> 0) / 2 ** 32) * count);
  }

  chance(share: number): boolean {
    return this.below(1_000) < 1_000 * share;
  }

  pick<const Item>(list: readonly Item[]): Item {
    return list[this.below(list.length)]!;
  }

  /** Whether a step that could have this feature has it. */
  uses(feature: Feature, share: number): boolean {
    return this.#features.includes(feature) && this.chance(share);
  }

  agent(at: number): DrawnAgent {
    const isTight = this.#profile === 'tight';
    const hasReplicas = this.#profile.includes('upgrade') || (!isTight && this.chance(0.4));
    return {
      concurrency: isTight ? 1 : this.pick([1, 1, 2, 3, 4]),
      nodes: hasReplicas ? this.pick([[at], [at, (at + 1) % agentCount]]) : at,
      hasOnMessage: this.uses('mailBidder', 0.4),
      budget: this.uses('agentBudget', 0.4) ? 2 + this.below(6) : undefined,
    };
  }

  /** @param isKeyed nested keys are never shared, so no cycle of keys can arise */
  step(depth: number, isKeyed: boolean): Step {
    if (depth === 0 || (depth < depthMax && this.chance(0.2))) return this.#leaf();

    const inner = () => this.step(depth - 1, isKeyed);
    const to = this.chance(0.6) ? this.below(agentCount) : undefined;
    const skill = this.pick(['act', 'read']);
    const budget = this.uses('budget', 0.4) ? 1 + this.below(5) : undefined;
    const op = this.pick(['seq', ...nestings.filter((nesting) => this.#features.includes(nesting))]);

    switch (op) {
      case 'seq':
      case 'par':
        return { op, of: times(2, inner) };
      case 'call':
      case 'mail':
        return { op, skill, to, budget, of: [inner()] };
      case 'stream':
        return {
          op,
          to,
          count: this.pick([2, 2, 24]),
          of: [inner(), this.uses('loop', 1) ? inner() : { op: 'nop' }],
        };
      case 'keyed':
        return { op, key: isKeyed ? undefined : this.below(2), of: [this.step(depth - 1, true)] };
      case 'team':
        return this.#team(depth, isKeyed, { op, skill, budget });
      case 'vote':
      case 'bft': {
        const voters =
          op === 'bft'
            ? [0, 1, 2, 3]
            : this.pick([
                [0, 1, 2],
                [1, 2, 3],
              ]);
        return { op, voters, budget, by: this.pick(voters), dissenter: this.pick(voters), of: [inner()] };
      }
      case 'cast':
        return { op, by: this.below(agentCount), of: [inner()] };
      default:
        return { op, to, ms: this.pick([30, 300, 900, 2500]), isTimeout: this.chance(0.5), of: [inner()] };
    }
  }

  #team(depth: number, isKeyed: boolean, head: Step): Step {
    const hasKeys = this.uses('keyedPart', 0.5);
    const bidMs = this.uses('bid', 0.5)
      ? this.pick([100, this.#profile.includes('slow') ? 9000 : 1500])
      : undefined;
    const of = times(1 + this.below(3), () => this.step(depth - 1, isKeyed || hasKeys));
    return { ...head, ...(hasKeys && { skill: 'keep' }), bidMs, of };
  }

  /** Gives some coalitions a check. Only an idempotent part gets another attempt. */
  addChecks(step: Step): Step {
    if (step.of === undefined) return step;

    const of = step.of.map((inner) => this.addChecks(inner));
    if (step.op !== 'team' || !this.chance(0.6)) return { ...step, of };

    const refusalCount = step.skill === 'read' ? this.below(3) : 0;
    return { ...step, of, check: { refusalCount, ms: this.pick([undefined, 200, 2500]) } };
  }

  #leaf(): Step {
    const op = this.pick([
      'work',
      'work',
      'llm',
      'llm',
      'llm',
      ...effects.filter((effect) => this.#features.includes(effect)),
    ]);
    if (op === 'work') return { op, ms: this.pick([50, 400, 1200]) };
    if (op !== 'llm') return { op };
    if (this.uses('long', 0.2)) return { op, count: 12, ms: 500 };

    const slow = this.#profile === 'slow' ? [3000, 12_000, 35_000] : [3000, 5000];
    return { op, count: 1, ms: this.pick(this.#profile.includes('slow') ? slow : [200, 1000, 2500]) };
  }
}

export function drawProgram(seed: number, profile: Profile): Program {
  const draw = new Draw(seed, profile);
  const checks = new Draw(-seed, profile);
  const agents = times(agentCount, (at) => draw.agent(at));
  let jobCount = 4;
  if (profile === 'tight') jobCount = 6;
  else if (profile === 'slow') jobCount = 2;

  const jobs = times(jobCount, () => ({
    atMs: 2500 + draw.below(4) * 700,
    body: checks.addChecks(draw.step(depthMax, false)),
  }));

  const isUpgrade = profile.includes('upgrade');
  const first = draw.below(agentCount);
  const faults = times(isUpgrade ? 2 : Number(profile === 'faults'), (at) => ({
    kind: isUpgrade ? ('upgrade' as const) : draw.pick(['crash', 'freeze', 'cut', 'kill']),
    target: (first + at) % agentCount,
    atMs: (isUpgrade ? 0 : 2500) + draw.below(4000),
    forMs: draw.pick([4000, 10_000, 45_000]),
  }));
  return { seed, profile, agents, jobs, faults };
}

/** The sequential evaluation. A step whose end depends on a race has a fixed value. */
export function evaluate({ op, of, budget }: Step): string {
  const isRace = op === 'cancel' || op === 'fail' || budget !== undefined;
  return of === undefined || isRace ? op : `${op}(${of.map(evaluate)})`;
}
