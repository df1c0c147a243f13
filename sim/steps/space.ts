/**
 * The positions of agents on a grid or in a continuous rectangle. Agents are kept in buckets, so a move takes constant
 * time, and a query takes time in proportion to the area that it covers.
 */
import type { Position, StepContext } from '../../protocol/programs/study.ts';
import type { RandomStream } from '../clock/random.ts';
import type { SpaceSettings } from './step-keys.ts';

/** The mean number of agents in a bucket of a continuous space. On a grid, each cell is a bucket. */
const bucketAgents = 2;

const none = -1;

export class Space {
  readonly width: number;
  readonly height: number;
  /** Each agent's position as the agent itself sees it. */
  xs: Float64Array;
  ys: Float64Array;
  /** The result of the last {@link findNearby}. */
  found: Int32Array;
  /** Each agent's position as the others see it. It lags behind between {@link hold} and {@link commit}. */
  #seenXs: Float64Array;
  #seenYs: Float64Array;
  readonly #isGrid: boolean;
  readonly #isDiamond: boolean;
  readonly #wraps: boolean;
  readonly #columns: number;
  readonly #rows: number;
  /** Buckets per unit of length. */
  readonly #xScale: number;
  readonly #yScale: number;
  /** The agents of each bucket, as a doubly linked list. */
  readonly #first: Int32Array;
  #next: Int32Array;
  #previous: Int32Array;
  #buckets: Int32Array;
  /** The first {@link #emptyCount} entries are the empty buckets. {@link #emptyAt} is the inverse. */
  readonly #empty: Int32Array;
  readonly #emptyAt: Int32Array;
  #emptyCount: number;
  #isHeld = false;

  /** Places the agents at random. On a grid, each gets a cell of its own while there are empty ones. */
  constructor(settings: SpaceSettings, agentCount: number, random: RandomStream) {
    const { kind, width, height, wrap = true } = settings;
    this.width = width;
    this.height = height;
    this.#wraps = wrap;
    this.#isGrid = kind === 'grid';
    this.#isDiamond = settings.neighbourhood === 'von-neumann';
    const side = Math.sqrt((bucketAgents * width * height) / agentCount);
    const divide = (length: number) =>
      this.#isGrid ? length : Math.max(1, Math.min(agentCount, Math.floor(length / side)));
    this.#columns = divide(width);
    this.#rows = divide(height);
    this.#xScale = this.#columns / width;
    this.#yScale = this.#rows / height;
    this.xs = new Float64Array(agentCount);
    this.ys = new Float64Array(agentCount);
    this.#seenXs = new Float64Array(agentCount);
    this.#seenYs = new Float64Array(agentCount);
    this.found = new Int32Array(agentCount);
    this.#next = new Int32Array(agentCount);
    this.#previous = new Int32Array(agentCount);
    this.#buckets = new Int32Array(agentCount).fill(none);
    this.#emptyCount = this.#columns * this.#rows;
    this.#first = new Int32Array(this.#emptyCount).fill(none);
    this.#empty = this.#first.map((_, bucket) => bucket);
    this.#emptyAt = this.#empty.slice();
    for (let agent = 0; agent < agentCount; agent++) this.add(agent, this.drawPosition(random));
  }

  drawPosition(random: RandomStream): Position {
    const { width, height } = this;
    return this.#isGrid
      ? (this.emptyCell(random) ?? { x: random.below(width), y: random.below(height) })
      : { x: random.unit() * width, y: random.unit() * height };
  }

  /** Places the agent with the next index. Others see it at once. */
  add(agent: number, { x, y }: Position): void {
    if (agent === this.xs.length) {
      this.xs = doubled(this.xs);
      this.ys = doubled(this.ys);
      this.#seenXs = doubled(this.#seenXs);
      this.#seenYs = doubled(this.#seenYs);
      this.#next = doubled(this.#next);
      this.#previous = doubled(this.#previous);
      this.found = doubled(this.found);
      this.#buckets = doubled(this.#buckets).fill(none, agent);
    }
    this.move(agent, x, y);
    this.#publish(agent);
  }

  remove(agent: number): void {
    this.#leave(agent);
    this.#buckets[agent] = none;
  }

  /** Writes the agents in a cell to {@link found}, and returns their number. */
  findAt(x: number, y: number): number {
    this.#needGrid('agentsAt');
    if (!Number.isInteger(x) || !Number.isInteger(y)) {
      throw new RangeError(`\`agentsAt\` needs two whole numbers, not (${x}, ${y})`);
    }
    const column = this.#bound(x, this.width);
    const row = this.#bound(y, this.height);
    if (!this.#wraps && (column !== x || row !== y)) return 0;
    let count = 0;
    for (let agent = this.#first[row * this.#columns + column]!; agent !== none; agent = this.#next[agent]!) {
      this.found[count++] = agent;
    }
    return count;
  }

  /** @throws RangeError for a position that the space does not have */
  move(agent: number, x: number, y: number): void {
    if (!Number.isFinite(x) || !Number.isFinite(y)) {
      throw new RangeError(`A position needs two finite numbers, not (${x}, ${y})`);
    }
    if (this.#isGrid && !(Number.isInteger(x) && Number.isInteger(y))) {
      throw new RangeError(
        `A position on a grid needs whole numbers, not (${x}, ${y}). Round them, or use \`kind: continuous\``,
      );
    }
    this.xs[agent] = this.#bound(x, this.width);
    this.ys[agent] = this.#bound(y, this.height);
    if (!this.#isHeld && this.#buckets[agent] !== none) this.#publish(agent);
  }

  /** Hides the following moves from other agents until {@link commit}. */
  hold(): void {
    this.#isHeld = true;
  }

  commit(): void {
    this.#isHeld = false;
    for (let agent = 0; agent < this.xs.length; agent++) {
      if (this.#buckets[agent] !== none) this.#publish(agent);
    }
  }

  positionOf(agent: number): Position {
    return { x: this.#seenXs[agent]!, y: this.#seenYs[agent]! };
  }

  emptyCell(random: RandomStream): Position | undefined {
    this.#needGrid('emptyCell');
    if (this.#emptyCount === 0) return undefined;
    const cell = this.#empty[random.below(this.#emptyCount)]!;
    return { x: cell % this.#columns, y: Math.floor(cell / this.#columns) };
  }

  /** Writes the other agents within the radius to {@link found}, and returns their number. */
  findNearby(agent: number, radius: number): number {
    checkRadius(radius);
    const reach = this.#isGrid ? Math.floor(radius) : radius;
    const x = this.xs[agent]!;
    const y = this.ys[agent]!;
    const columns = this.#columns;
    const rows = this.#rows;
    const left = this.#firstBucket(x - reach, this.#xScale, columns);
    const right = this.#lastBucket(x + reach, this.#xScale, columns, left);
    const bottom = this.#firstBucket(y - reach, this.#yScale, rows);
    const top = this.#lastBucket(y + reach, this.#yScale, rows, bottom);
    const { found } = this;
    const first = this.#first;
    const next = this.#next;
    let count = 0;
    for (let row = bottom; row <= top; row++) {
      const start = wrapOnce(row, rows) * columns;
      for (let column = left; column <= right; column++) {
        for (let other = first[start + wrapOnce(column, columns)]!; other !== none; other = next[other]!) {
          if (other !== agent) found[count++] = other;
        }
      }
    }
    // A Moore neighbourhood is exactly the square of buckets.
    if (this.#isGrid && !this.#isDiamond) return count;
    let keptCount = 0;
    for (let at = 0; at < count; at++) {
      const other = found[at]!;
      if (this.#isWithin(this.dx(agent, other), this.dy(agent, other), reach)) found[keptCount++] = other;
    }
    return keptCount;
  }

  /** The shortest way from an agent to another. */
  dx(agent: number, other: number): number {
    return this.#shorten(this.#seenXs[other]! - this.xs[agent]!, this.width);
  }

  dy(agent: number, other: number): number {
    return this.#shorten(this.#seenYs[other]! - this.ys[agent]!, this.height);
  }

  cellsAround(agent: number, radius: number): ReturnType<StepContext['cellsAround']> {
    this.#needGrid('cellsAround');
    checkRadius(radius);
    const { width, height } = this;
    const reach = Math.floor(radius);
    const ownX = this.xs[agent]!;
    const ownY = this.ys[agent]!;
    const left = this.#firstBucket(ownX - reach, 1, width);
    const right = this.#lastBucket(ownX + reach, 1, width, left);
    const bottom = this.#firstBucket(ownY - reach, 1, height);
    const top = this.#lastBucket(ownY + reach, 1, height, bottom);
    const found: ReturnType<StepContext['cellsAround']> = [];
    for (let row = bottom; row <= top; row++) {
      for (let column = left; column <= right; column++) {
        const x = wrapOnce(column, width);
        const y = wrapOnce(row, height);
        const dx = this.#shorten(x - ownX, width);
        const dy = this.#shorten(y - ownY, height);
        if ((dx !== 0 || dy !== 0) && this.#isWithin(dx, dy, reach)) found.push({ x, y, dx, dy });
      }
    }
    return found;
  }

  #needGrid(method: string): void {
    if (!this.#isGrid) throw new TypeError(`\`${method}\` needs a space with \`kind: grid\``);
  }

  #bound(at: number, length: number): number {
    if (at >= 0 && at < length) return at;
    if (this.#wraps) return ((at % length) + length) % length;
    if (at < 0) return 0;
    return this.#isGrid ? length - 1 : length * (1 - Number.EPSILON);
  }

  /** The shorter of the two ways around. */
  #shorten(way: number, length: number): number {
    if (!this.#wraps) return way;
    if (2 * way > length) return way - length;
    return 2 * way < -length ? way + length : way;
  }

  #isWithin(dx: number, dy: number, radius: number): boolean {
    if (!this.#isGrid) return dx * dx + dy * dy <= radius * radius;
    if (this.#isDiamond) return Math.abs(dx) + Math.abs(dy) <= radius;
    return Math.abs(dx) <= radius && Math.abs(dy) <= radius;
  }

  #firstBucket(from: number, scale: number, count: number): number {
    return Math.max(this.#wraps ? -count : 0, Math.floor(from * scale)) | 0;
  }

  /** A range never covers a bucket twice, even if it reaches around the whole space. */
  #lastBucket(to: number, scale: number, count: number, first: number): number {
    return Math.min((this.#wraps ? first : 0) + count - 1, Math.floor(to * scale)) | 0;
  }

  #publish(agent: number): void {
    const x = this.xs[agent]!;
    const y = this.ys[agent]!;
    this.#seenXs[agent] = x;
    this.#seenYs[agent] = y;
    const row = Math.min(this.#rows - 1, (y * this.#yScale) | 0);
    const bucket = row * this.#columns + Math.min(this.#columns - 1, (x * this.#xScale) | 0);
    if (bucket === this.#buckets[agent]) return;
    if (this.#buckets[agent] !== none) this.#leave(agent);
    this.#enter(agent, bucket);
  }

  #leave(agent: number): void {
    const bucket = this.#buckets[agent]!;
    const next = this.#next[agent]!;
    const previous = this.#previous[agent]!;
    if (next !== none) this.#previous[next] = previous;
    if (previous !== none) this.#next[previous] = next;
    else this.#first[bucket] = next;
    if (this.#first[bucket] !== none) return;
    this.#emptyAt[bucket] = this.#emptyCount;
    this.#empty[this.#emptyCount++] = bucket;
  }

  #enter(agent: number, bucket: number): void {
    const next = this.#first[bucket]!;
    if (next === none) {
      const last = this.#empty[--this.#emptyCount]!;
      this.#empty[this.#emptyAt[bucket]!] = last;
      this.#emptyAt[last] = this.#emptyAt[bucket]!;
    } else this.#previous[next] = agent;
    this.#next[agent] = next;
    this.#previous[agent] = none;
    this.#first[bucket] = agent;
    this.#buckets[agent] = bucket;
  }
}

function doubled<List extends Int32Array | Float64Array>(list: List): List {
  const larger: List = Reflect.construct(list.constructor, [2 * list.length]);
  larger.set(list);
  return larger;
}

function wrapOnce(at: number, count: number): number {
  if (at < 0) return at + count;
  return at >= count ? at - count : at;
}

function checkRadius(radius: number): void {
  const isRadius = typeof radius === 'number' && radius >= 0;
  if (!isRadius) {
    throw new RangeError(`A radius needs a number of at least 0, not ${radius}`);
  }
}
