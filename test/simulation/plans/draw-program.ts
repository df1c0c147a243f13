/** Draws a program of nested requests. */
import type { RandomStream } from '../../../sim/clock/random.ts';
import {
  agentCount,
  type DrawnAgent,
  effects,
  nestings,
  type Placement,
  type Program,
  type Step,
} from './program.ts';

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

const depthMax = 3;
const profiles = [
  'usual',
  'usual',
  'usual',
  'usual',
  'usual',
  'tight',
  'tight',
  'unhurried',
  'unhurried',
  'slow',
] as const;
const jobCounts = { usual: 3, tight: 5, unhurried: 3, slow: 2 };

export const times = <Item>(length: number, make: (at: number) => Item) =>
  Array.from({ length }, (_, at) => make(at));

/** @param place chooses the machines of an agent */
export function drawProgram(random: RandomStream, place: (at: number) => Placement): Program {
  const profile = random.pick(profiles);
  const draw = new ProgramDraw(random, profile);

  return {
    profile,
    agents: times(agentCount, (at) => draw.agent(place(at))),
    jobs: times(jobCounts[profile], () => ({
      atMs: 2_500 + random.below(4) * 700,
      body: draw.addChecks(draw.step(depthMax, false)),
    })),
  };
}

class ProgramDraw {
  readonly #random: RandomStream;
  readonly #profile: Program['profile'];
  readonly #isLlmSlow: boolean;
  readonly #features: readonly Feature[];

  constructor(random: RandomStream, profile: Program['profile']) {
    this.#random = random;
    this.#profile = profile;
    this.#isLlmSlow = profile === 'unhurried' || profile === 'slow';
    // Each seed uses only some features, so that one frequent bug does not hide the others.
    this.#features = random.some([...nestings, ...traits], 0.55);
  }

  /** Whether a step that could have this feature has it. */
  uses(feature: Feature, share: number): boolean {
    return this.#features.includes(feature) && this.#random.chance(share);
  }

  agent(nodes: Placement): DrawnAgent {
    const isTight = this.#profile === 'tight';
    return {
      concurrency: isTight ? 1 : this.#random.pick([1, 1, 2, 3, 4]),
      nodes,
      hasOnMessage: this.uses('mailBidder', 0.4),
      budget: this.uses('agentBudget', 0.4) ? 2 + this.#random.below(6) : undefined,
    };
  }

  /** @param isKeyed nested keys are never shared, so no cycle of keys can arise */
  step(depth: number, isKeyed: boolean): Step {
    if (depth === 0 || (depth < depthMax && this.#random.chance(0.2))) return this.#leaf();

    const inner = () => this.step(depth - 1, isKeyed);
    const to = this.#random.chance(0.6) ? this.#random.below(agentCount) : undefined;
    const skill = this.#random.pick(['act', 'read'] as const);
    const budget = this.uses('budget', 0.4) ? 1 + this.#random.below(5) : undefined;
    const op = this.#random.pick<Step['op']>([
      'seq',
      ...nestings.filter((nesting) => this.#features.includes(nesting)),
    ]);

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
          count: this.#random.pick([2, 2, 24]),
          of: [inner(), this.uses('loop', 1) ? inner() : { op: 'nop' }],
        };
      case 'keyed':
        return { op, key: isKeyed ? undefined : this.#random.below(2), of: [this.step(depth - 1, true)] };
      case 'team':
        return this.#team(depth, isKeyed, { op, skill, budget });
      case 'vote':
      case 'bft': {
        const voters =
          op === 'bft'
            ? [0, 1, 2, 3]
            : this.#random.pick([
                [0, 1, 2],
                [1, 2, 3],
              ]);
        return {
          op,
          voters,
          budget,
          by: this.#random.pick(voters),
          dissenter: this.#random.pick(voters),
          of: [inner()],
        };
      }
      case 'cast':
        return { op, by: this.#random.below(agentCount), of: [inner()] };
      default:
        return {
          op,
          to,
          ms: this.#random.pick([30, 300, 900, 2500]),
          isTimeout: this.#random.chance(0.5),
          of: [inner()],
        };
    }
  }

  #team(depth: number, isKeyed: boolean, head: Step): Step {
    const hasKeys = this.uses('keyedPart', 0.5);
    const bidMs = this.uses('bid', 0.5) ? this.#random.pick([100, this.#isLlmSlow ? 9000 : 1500]) : undefined;
    const of = times(1 + this.#random.below(3), () => this.step(depth - 1, isKeyed || hasKeys));
    return { ...head, ...(hasKeys && { skill: 'keep' }), bidMs, of };
  }

  /** Gives some coalitions a check. Only an idempotent part gets another attempt. */
  addChecks(step: Step): Step {
    if (step.of === undefined) return step;

    const of = step.of.map((inner) => this.addChecks(inner));
    if (step.op !== 'team' || !this.#random.chance(0.6)) return { ...step, of };

    const refusalCount = step.skill === 'read' ? this.#random.below(3) : 0;
    return { ...step, of, check: { refusalCount, ms: this.#random.pick([undefined, 200, 2500]) } };
  }

  #leaf(): Step {
    const op = this.#random.pick<Step['op']>([
      'work',
      'work',
      'llm',
      'llm',
      'llm',
      ...effects.filter((effect) => this.#features.includes(effect)),
    ]);
    if (op === 'work') return { op, ms: this.#random.pick([50, 400, 1200]) };
    if (op !== 'llm') return { op };
    if (this.uses('long', 0.2)) return { op, count: 12, ms: 500 };

    const slow = this.#profile === 'slow' ? [3000, 12_000, 35_000] : [3000, 5000];
    return { op, count: 1, ms: this.#random.pick(this.#isLlmSlow ? slow : [200, 1000, 2500]) };
  }
}
