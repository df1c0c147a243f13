/** Records the agents and fields of a stepped run as animation frames. It is read-only and does not change the run. */
import type { PeersScenario } from '../peers/peers-scenario.ts';
import type { StepState } from '../steps/index.ts';
import { type FilmField, type FilmFrame, type FilmPart, filmStepMs } from './film.ts';

/** The approximate limits of a film. Steps are skipped to stay within them, but 20 frames are always allowed. */
export interface FilmSize {
  readonly framesMax: number;
  readonly bytesMax: number;
}

const framesMin = 20;
const agentsMax = 10_000;
const metricsMax = 8;
/** A larger field is drawn in blocks of cells, each with its strongest value. */
const sideMax = 200;
/** A larger graph is unreadable on a circle. */
const circleAgentsMax = 200;
const edgesMax = 2_000;

export class StepCamera {
  readonly #scenario: PeersScenario;
  readonly #size: FilmSize;
  readonly #show: (part: FilmPart) => void;
  /** The last displayed state of each metric and field, because frames omit what has not changed. */
  readonly #shown = new Map<string, string>();
  #state: StepState | undefined;
  #nextStep = 0;
  readonly #isOnCircle: boolean;

  constructor(scenario: PeersScenario, size: FilmSize, show: (part: FilmPart) => void) {
    const { peers, steps = 0, space, topology } = scenario;
    this.#isOnCircle =
      !space && !['all', 'grid', undefined].includes(topology?.kind) && peers <= circleAgentsMax;
    this.#scenario = scenario;
    this.#size = size;
    this.#show = show;
    const side = Math.ceil(Math.sqrt(Math.min(peers, agentsMax)));
    const { width, height, kind } = space ?? {
      width: side,
      height: side,
      kind: this.#isOnCircle ? 'continuous' : 'grid',
    };
    const about = [
      peers > agentsMax
        ? `The first ${agentsMax} of ${peers} agents are shown. The curves cover all agents.`
        : `${peers} agents at the start.`,
      space === undefined
        ? `The model has no space, so the agents are drawn ${this.#isOnCircle ? `on a circle, with up to ${edgesMax} edges of their graph` : 'in rows'}.`
        : `The space is ${width} by ${height}, with (0, 0) at the bottom left.`,
      scenario.fields !== undefined && 'Each field is scaled to its strongest cell in the frame.',
    ];
    show({
      type: 'head',
      lengthMs: steps * filmStepMs,
      names: [],
      edges: [],
      ...(scenario.kinds && { kinds: Object.keys(scenario.kinds) }),
      space: { width, height, isGrid: kind === 'grid' },
      about: about.filter(Boolean).join(' '),
    });
  }

  look(state: StepState, isLast: boolean): void {
    this.#state = state;
    if (isLast || state.step >= this.#nextStep) this.showFrame();
  }

  showFrame(): void {
    if (this.#state === undefined) return;
    const { step, figures, fields, roster, neighbours = [], transcript } = this.#state;
    const shown = roster.living.slice(0, agentsMax);
    const totals = figures.totals();
    const values = figures
      .listNames()
      .map((name) => [name, figures.valuesOf(name, shown.length)] as const)
      .filter(([name, list]) => this.#shown.has(`metric ${name}`) || list.some((value) => value !== null))
      .slice(0, metricsMax)
      .map(([name, list]) => [name, list.map((value) => value && Number(value.toPrecision(4)))] as const);
    const pictures = fields.map(({ name, cells }) => [name, this.#shrink(cells)] as const);
    const frame: FilmFrame = {
      type: 'frame',
      atMs: step * filmStepMs,
      events: [],
      leftOutCount: 0,
      totals,
      values: this.#keepChanged('metric', values),
      down: [],
      positions: this.#encodePositions(this.#state, shown),
      ...(roster.kindNames.length > 0 && {
        kinds: Buffer.from(shown.map((index) => roster.kinds[index]!)).toString('base64'),
      }),
      ...(transcript.length > 0 && shown.at(-1) !== shown.length - 1 && { indices: shown }),
      ...(this.#isOnCircle &&
        step === 0 && {
          edges: neighbours
            .flatMap((others, agent) =>
              others.filter((other) => agent < other).map((other) => [agent, other] as const),
            )
            .slice(0, edgesMax),
        }),
      ...(roster.count > shown.length && { hiddenCount: roster.count - shown.length }),
      fields: this.#keepChanged('field', pictures),
    };
    this.#show(frame);
    this.#nextStep = step + this.#chooseStride(step, JSON.stringify(frame).length);
  }

  #chooseStride(step: number, frameBytes: number): number {
    const { steps = 0, until } = this.#scenario;
    const { framesMax, bytesMax } = this.#size;
    const frameCount = Math.max(framesMin, Math.min(framesMax, bytesMax / frameBytes));
    // A run with a stop condition may use only its first steps, so its frames start out dense.
    const length = until === undefined ? steps : Math.min(steps, 5 * step);
    return Math.max(1, Math.ceil(length / frameCount));
  }

  #keepChanged<Value>(kind: string, entries: readonly (readonly [string, Value])[]): Record<string, Value> {
    const changed = entries.filter(([name, value]) => {
      const key = `${kind} ${name}`;
      const text = JSON.stringify(value);
      return this.#shown.get(key) !== text && this.#shown.set(key, text);
    });
    return Object.fromEntries(changed);
  }

  #encodePositions({ space }: StepState, shown: readonly number[]): string {
    const count = shown.length;
    const side = Math.ceil(Math.sqrt(count));
    const middle = this.#scenario.space?.kind === 'continuous' ? 0 : 0.5;
    const bytes = Buffer.alloc(4 * count);
    for (let agent = 0; agent < count; agent++) {
      const angle = (2 * Math.PI * shown[agent]!) / this.#scenario.peers;
      const x = this.#isOnCircle
        ? 0.5 + 0.45 * Math.sin(angle)
        : ((space?.xs[shown[agent]!] ?? agent % side) + middle) / (space?.width ?? side);
      const y = this.#isOnCircle
        ? 0.5 + 0.45 * Math.cos(angle)
        : ((space?.ys[shown[agent]!] ?? Math.floor(agent / side)) + middle) / (space?.height ?? side);
      bytes.writeUInt16BE(Math.round(0xffff * x), 4 * agent);
      bytes.writeUInt16BE(Math.round(0xffff * y), 4 * agent + 2);
    }
    return bytes.toString('base64');
  }

  #shrink(cells: Float64Array): FilmField {
    const { width, height } = this.#scenario.space!;
    const columns = Math.min(width, sideMax);
    const rows = Math.min(height, sideMax);
    const blocks = new Float64Array(columns * rows);
    let max = 0;
    for (let y = 0; y < height; y++) {
      for (let x = 0; x < width; x++) {
        const block = Math.floor((y * rows) / height) * columns + Math.floor((x * columns) / width);
        blocks[block] = Math.max(blocks[block]!, Math.abs(cells[y * width + x]!));
        max = Math.max(max, blocks[block]!);
      }
    }
    // The square root keeps faint traces visible.
    const shades = Buffer.from(blocks.map((value) => Math.round(255 * Math.sqrt(value / (max || 1)))));
    return { columns, max, shades: shades.toString('base64') };
  }
}
