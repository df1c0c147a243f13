/** Records animation frames of a `peers` run. It is read-only and does not change the run. */

import type { Heard } from '../../protocol/programs/behaviour.ts';
import { formatEntry, type TimelineEntry } from '../../protocol/timeline/index.ts';
import type { AgentFigures } from '../peers/agent-figures.ts';
import type { Follower } from '../peers/peers-model.ts';
import type { PeersScenario } from '../peers/peers-scenario.ts';
import type { SeenAgent } from '../peers/sim-agent.ts';
import type { FilmEvent, FilmPart } from './film.ts';

/** Limits that keep playback smooth in a browser, at about 20 MB in total. */
const agentsMax = 400;
const edgesMax = 2_000;
const framesMax = 1_000;
const frameEventsMax = 100;
const textLengthMax = 200;

type ShownAgent = Pick<SeenAgent, 'index' | 'name' | 'did'>;

export interface PeersCameraInit {
  readonly scenario: PeersScenario;
  readonly world: {
    nowMs(): number;
    isUp(index: number): boolean;
    faultOf?(index: number): string | undefined;
    readonly neighbours: readonly (readonly number[])[] | undefined;
    /** The model's counters, shown when the agents have no metrics of their own. */
    readonly figures?: ReadonlyMap<string, number>;
  };
  readonly figures: AgentFigures | undefined;
  show(part: FilmPart): void;
}

export class PeersCamera implements Follower {
  readonly #init: PeersCameraInit;
  readonly #startMs: number;
  readonly #frameMs: number;
  readonly #shownCount: number;
  /** By DID. */
  readonly #speakers = new Map<unknown, ShownAgent>();
  /** The last displayed agent values of each metric. */
  readonly #shownValues = new Map<string, string>();
  /** The machine of each agent of a program, by name. */
  readonly #places = new Map<string, number>();
  #hasNewNames = false;
  #events: FilmEvent[] = [];
  #leftOutCount = 0;
  #shownAtMs = 0;

  constructor(init: PeersCameraInit) {
    const { peers, phases, topology } = init.scenario;
    const lengthMs = phases.bootMs + phases.runMs + phases.settleMs;
    const count = Math.min(peers, agentsMax);
    this.#init = init;
    this.#startMs = init.world.nowMs();
    this.#frameMs = lengthMs / framesMax;
    this.#shownCount = count;
    const edges = (init.world.neighbours ?? []).flatMap((others, agent) =>
      others.filter((other) => agent < other && other < count).map((other) => [agent, other] as const),
    );
    const noun = (init.scenario.program ?? init.scenario.agents) === undefined ? 'agents' : 'machines';
    const about = [
      count < peers
        ? `The first ${count} of ${peers} ${noun} are shown. The curves cover all agents.`
        : `${peers} ${noun}.`,
      edges.length > edgesMax
        ? 'There are too many links between neighbours to draw.'
        : edges.length > 0 && 'Grey lines connect neighbours.',
    ];
    init.show({
      type: 'head',
      lengthMs,
      names: Array.from({ length: count }, (_, agent) => `a${agent}`),
      ...(topology?.kind === 'grid' ? { columnCount: Math.round(Math.sqrt(peers)) } : {}),
      edges: edges.length > edgesMax ? [] : edges,
      about: about.filter(Boolean).join(' '),
    });
  }

  /**
   * A direct message is shown when it arrives. Other messages are shown when sent, because they may have no receiver.
   */
  said(agent: ShownAgent, message: Heard): void {
    this.#speakers.set(agent.did, agent);
    if (message.to === undefined) this.#note(`${agent.name} sends ${describe(message)}`, agent.index);
  }

  heard(agent: ShownAgent, message: Heard): void {
    const from = this.#speakers.get(message.from);
    if (from !== undefined) {
      this.#note(`${from.name} → ${agent.name} ${describe(message)}`, from.index, agent.index);
    } else if (message.type === 'error' || message.level === 'dead') {
      this.#note(`${agent.name} receives ${describe(message)}`, agent.index);
    }
  }

  joined({ name, index }: ShownAgent): void {
    this.#hasNewNames ||= this.#places.get(name) !== index;
    this.#places.set(name, index);
  }

  /** The timeline has a share of each frame that messages cannot use up. */
  described(entry: TimelineEntry, place: number): void {
    const { atMs, who, isFault } = entry;
    const from = this.#places.get(who) ?? place;
    if (this.#events.length >= 2 * frameEventsMax) this.#leftOutCount++;
    else this.#events.push({ atMs, text: formatEntry(entry), from, isTimeline: true, isFault });
  }

  crashed(place: number): void {
    this.#note(`node n${place} crashes`, place);
  }

  look(atMs: number, isLast: boolean): void {
    // A run with a stop condition may use only the start of its time, so its frames start out dense.
    const isOpenEnded = this.#init.scenario.until !== undefined;
    const frameMs = isOpenEnded ? Math.min(this.#frameMs, (10 * atMs) / framesMax) : this.#frameMs;
    if (isLast || atMs - this.#shownAtMs >= frameMs) this.showFrame();
  }

  showFrame(): void {
    const { world, figures, show } = this.#init;
    const totals = figures?.totals() ?? Object.fromEntries(world.figures ?? []);
    const changed = Object.keys(totals).flatMap((name) => {
      const values = figures?.valuesOf(name, this.#shownCount) ?? [];
      if (values.every((value) => value === null) || this.#shownValues.get(name) === String(values)) {
        return [];
      }
      this.#shownValues.set(name, String(values));
      return [[name, values] as const];
    });
    const indexes = Array.from({ length: this.#shownCount }, (_, index) => index);
    const faults = indexes.map((index) => [index, world.faultOf?.(index)]).filter(([, fault]) => fault);
    this.#shownAtMs = world.nowMs() - this.#startMs;
    show({
      type: 'frame',
      atMs: this.#shownAtMs,
      events: this.#events,
      leftOutCount: this.#leftOutCount,
      totals,
      values: Object.fromEntries(changed),
      down: indexes.filter((index) => !world.isUp(index)),
      ...(faults.length > 0 && { faults: Object.fromEntries(faults) }),
      ...(this.#hasNewNames && { names: this.#nameMachines(indexes) }),
    });
    this.#hasNewNames = false;
    this.#events = [];
    this.#leftOutCount = 0;
  }

  #nameMachines(indexes: readonly number[]): readonly string[] {
    const byPlace = Map.groupBy(this.#places.keys(), (name) => this.#places.get(name));
    return indexes.map((index) => {
      const [first = '', ...others] = byPlace.get(index) ?? [];
      return others.length === 0 ? first : `${first} +${others.length}`;
    });
  }

  #note(text: string, from: number, to?: number): void {
    if (Math.min(from, to ?? from) >= this.#shownCount) return;
    if (this.#events.length >= frameEventsMax) this.#leftOutCount++;
    else this.#events.push({ atMs: this.#init.world.nowMs() - this.#startMs, text, from, to });
  }
}

function describe({ type, level, content, query, offer, message, reason }: Heard): string {
  const said = content ?? query ?? offer ?? message ?? reason ?? '';
  const text = typeof said === 'string' ? said : JSON.stringify(said);
  const short = text.length > textLengthMax ? `${text.slice(0, textLengthMax)}…` : text;
  return `${level === 'dead' ? 'dead letter' : type}${short === '' ? '' : `: ${short}`}`;
}
