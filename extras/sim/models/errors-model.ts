/**
 * Simulates how errors propagate through a team. Each part of a job builds on two earlier parts, and an error spoils
 * everything built on it. Parts are claims in the knowledge graph. The team structure determines the reviewers, and the
 * space's policy decides whether a part is accepted.
 * @see Kim et al. 2025, Towards a science of scaling agent systems (source of the team structures, but not of any
 * parameter)
 */

import { attestEdit, claimEdit, type Policy } from '../../../crdt/index.ts';
import type { RandomStream } from '../../../sim/clock/random.ts';
import { type LightWorld, SharedMemory } from '../../../sim/light/index.ts';
import type { RunResult, ScenarioModel } from '../../../sim/scenario/model.ts';
import { checkFaults } from '../../../sim/scenario/network-keys.ts';
import { integer, number, required, share } from '../../../sim/scenario/shape.ts';
import { type FewAgents, networkKeys, openWorld } from './few-agents.ts';

const forms = ['single', 'independent', 'centralised', 'hybrid', 'mesh'] as const;
type Form = (typeof forms)[number];

type ErrorsScenario = FewAgents & {
  readonly form: Form;
  readonly verifies: boolean;
  readonly stages: number;
  readonly width: number;
  readonly slipShare: number;
  readonly catchShare: number;
  readonly falseAlarmShare: number;
  readonly workMs: number;
  readonly reviewMs: number;
};

/** After this many rejections a part is accepted unchanged, as in a coalition. */
const returnsMax = 3;
const tolerance = 50;

export const errorsModel: ScenarioModel = {
  name: 'errors',
  about: 'errors that propagate through stages, with and without review',
  keys: {
    agents: {
      ...required(integer(3, 60)),
      note: 'the number of team members; in the forms `centralised` and `hybrid`, the first member is the central reviewer',
    },
    ...networkKeys,
    form: {
      ...required({ type: 'text', oneOf: forms }),
      note: 'who reviews each part: nobody (`single`, `independent`), the central reviewer (`centralised`), that reviewer and one peer (`hybrid`), or two peers (`mesh`)',
    },
    verifies: {
      ...required({ type: 'boolean' }),
      note: 'whether reviewers check each part (true) or accept it unchecked (false)',
    },
    stages: {
      ...required(integer(1, 50)),
      note: 'the number of stages; each stage builds on the previous one',
    },
    width: { ...required(integer(1, 50)), note: 'the number of parts in each stage' },
    slipShare: { ...required(share), note: 'the probability that an agent makes an error in a part' },
    catchShare: { ...required(share), note: 'the probability that a reviewer detects a wrong part' },
    falseAlarmShare: { ...required(share), note: 'the probability that a reviewer disputes a correct part' },
    workMs: { ...required(number(1)), note: 'the mean time to produce one part' },
    reviewMs: {
      ...required(number(0)),
      note: 'the mean time to check one part; accepting a part unchecked takes a tenth of this time',
    },
  },
  metrics: {
    wrongParts: 'share of all parts that are wrong at the end, 0 to 1',
    wrongAtEnd: 'share of the last stage’s parts that are wrong, 0 to 1',
    amplification: 'error rate of the last stage ÷ one agent’s error rate',
    makespanMs: 'time until the last part was final, virtual ms',
    worksPerPart: 'attempts per part (1 is the minimum)',
    packetsPerPart: 'packets on the wire per part',
  },
  check: checkFaults,
  run: (settings: ErrorsScenario, seed) => new ErrorsRun(settings, seed).run(),
};

interface Part {
  readonly number: number;
  readonly maker: number;
  readonly reviewers: readonly number[];
  readonly inputs: readonly Part[];
  revision: number;
  isBegun: boolean;
  isWrong: boolean;
  isDone: boolean;
}

class ErrorsRun {
  readonly #scenario: ErrorsScenario;
  readonly #world: LightWorld;
  readonly #memory: SharedMemory;
  readonly #random: RandomStream;
  readonly #parts: readonly Part[];
  /** When each agent becomes free. An agent does one task at a time. */
  readonly #freeAtMs: number[];
  readonly #seen = new Set<string>();
  #workCount = 0;

  constructor(scenario: ErrorsScenario, seed: number) {
    this.#scenario = scenario;
    const { agents, form } = scenario;
    this.#world = openWorld(scenario, seed);
    this.#random = this.#world.random.split('errors');
    this.#freeAtMs = Array.from({ length: agents }, () => this.#world.nowMs);
    this.#parts = this.#layOut();
    if (form === 'centralised' || form === 'hybrid') this.#world.log.name(0, 'centre');
    this.#memory = new SharedMemory(this.#world, {
      policy: policyOf(form),
      onChange: (agent) => this.#look(agent),
    });
  }

  run(): RunResult {
    const { stages, width, slipShare, workMs } = this.#scenario;
    const world = this.#world;
    for (let agent = 0; agent < this.#scenario.agents; agent++) this.#look(agent);
    world.run(tolerance * workMs * stages * width, () => this.#parts.every((part) => part.isDone));
    const wrong = (parts: readonly Part[]) => parts.filter((part) => part.isWrong).length / parts.length;
    const last = this.#parts.slice(-width);
    if (this.#parts.some((part) => !part.isDone)) world.censored.push('makespanMs');
    return world.finish({
      wrongParts: wrong(this.#parts),
      wrongAtEnd: wrong(last),
      amplification: slipShare === 0 ? 0 : wrong(last) / slipShare,
      makespanMs: world.elapsedMs,
      worksPerPart: this.#workCount / this.#parts.length,
      packetsPerPart: world.packetCount / this.#parts.length,
    });
  }

  /** Builds the parts. Each depends on up to two parts of the previous stage, and agents are assigned in turn. */
  #layOut(): readonly Part[] {
    const { stages, width, agents, form } = this.#scenario;
    const parts: Part[] = [];
    const first = form === 'centralised' || form === 'hybrid' ? 1 : 0;
    for (let stage = 0; stage < stages; stage++) {
      const before = parts.slice(-width);
      for (let i = 0; i < width; i++) {
        const number = parts.length;
        const maker = form === 'single' ? 0 : first + (number % (agents - first));
        const inputs = stage === 0 ? [] : [before[i]!, before[this.#random.below(width)]!];
        parts.push({
          number,
          maker,
          reviewers: this.#reviewersOf(maker),
          inputs: [...new Set(inputs)],
          revision: 0,
          isBegun: false,
          isWrong: false,
          isDone: false,
        });
      }
    }
    return parts;
  }

  #reviewersOf(maker: number): readonly number[] {
    const { agents, form } = this.#scenario;
    const peers = this.#random.shuffle(
      Array.from({ length: agents }, (_, i) => i).filter((agent) => agent !== maker && agent !== 0),
    );
    switch (form) {
      case 'centralised':
        return [0];
      case 'hybrid':
        return [0, peers[0]!];
      case 'mesh':
        return peers.slice(0, 2);
      default:
        return [];
    }
  }

  /** Lets an agent start, redo or review parts, according to its own view. */
  #look(agent: number): void {
    for (const part of this.#parts) {
      if (part.maker === agent) this.#consider(part);
      if (part.reviewers.includes(agent)) this.#review(agent, part);
    }
  }

  #consider(part: Part): void {
    const isReady = part.inputs.every((input) => this.#stands(part.maker, input));
    if (!part.isBegun && isReady) this.#make(part);
    if (!part.isBegun || part.isDone) return;
    if (this.#stands(part.maker, part)) {
      part.isDone = true;
      this.#world.log.note(this.#world.elapsedMs, 'stands', { part: part.number, isWrong: part.isWrong });
      return;
    }
    const isDisputed = this.#statusOf(part.maker, part) === 'disputed';
    if (isDisputed && !this.#once(`again ${part.number} ${part.revision}`)) return;
    if (isDisputed) this.#make(part);
  }

  #stands(agent: number, part: Part): boolean {
    const status = this.#statusOf(agent, part);
    if (status === undefined) return false;
    return part.reviewers.length === 0 || status === 'fact' || part.revision > returnsMax;
  }

  #statusOf(agent: number, part: Part): string | undefined {
    return this.#memory.agents[agent]!.graph.view.nodes.get(this.#idOf(part))?.status;
  }

  #idOf({ maker, number, revision }: Part): string {
    return `${this.#world.dids[maker]}/p${number}-${revision}`;
  }

  #make(part: Part): void {
    part.isBegun = true;
    this.#inTurn(part.maker, this.#random.exponential(this.#scenario.workMs), () => {
      this.#workCount++;
      part.revision++;
      const isSlip = this.#random.unit() < this.#scenario.slipShare;
      part.isWrong = isSlip || part.inputs.some((input) => input.isWrong);
      this.#world.log.note(this.#world.elapsedMs, 'made', {
        part: part.number,
        by: part.maker,
        isWrong: part.isWrong,
      });
      this.#write(
        part.maker,
        claimEdit(`p${part.number}-${part.revision}`, { type: 'solution', text: `part ${part.number}` }),
      );
    });
  }

  #review(agent: number, part: Part): void {
    if (part.revision === 0 || part.revision > returnsMax || this.#statusOf(agent, part) === undefined) {
      return;
    }
    const target = this.#idOf(part);
    if (!this.#once(`review ${agent} ${target}`)) return;
    const { verifies, reviewMs, catchShare, falseAlarmShare } = this.#scenario;
    this.#inTurn(agent, this.#random.exponential(verifies ? reviewMs : reviewMs / 10), () => {
      const isDisputed = verifies && this.#random.unit() < (part.isWrong ? catchShare : falseAlarmShare);
      this.#write(agent, attestEdit({ target, stance: isDisputed ? 'dispute' : 'support', confidence: 0.9 }));
    });
  }

  #inTurn(agent: number, durationMs: number, action: () => void): void {
    const world = this.#world;
    this.#freeAtMs[agent] = Math.max(world.nowMs, this.#freeAtMs[agent]!) + durationMs;
    world.after(agent, this.#freeAtMs[agent]! - world.nowMs, action);
  }

  #once(key: string): boolean {
    if (this.#seen.has(key)) return false;
    this.#seen.add(key);
    return true;
  }

  #write(agent: number, edit: ReturnType<typeof claimEdit>): void {
    if (edit.ok) this.#memory.agents[agent]!.write([edit.value]);
  }
}

/** One dispute returns a part to its author. Accepting it needs all its reviewers. */
function policyOf(form: Form): Policy {
  const min = form === 'centralised' ? 1 : 2;
  return { quorum: { by: 'count', min }, disputeShare: 0.01, certificate: 'ignored' };
}
