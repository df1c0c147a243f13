/** A number in each cell of a space, which diffuses and decays in each step. */
import type { StepField } from '../../protocol/programs/study.ts';
import type { FieldSettings, SpaceSettings } from './step-keys.ts';

/** Smaller values become 0, because arithmetic is very slow near the smallest floating-point numbers. */
const valueMin = 1e-100;

const outside = -1;

export class TraceField implements StepField {
  /** The values that agents read, row by row. */
  readonly cells: Float64Array;
  readonly name: string;
  readonly #width: number;
  readonly #height: number;
  readonly #wraps: boolean;
  readonly #decay: number;
  readonly #diffusion: number;
  readonly #spare: Float64Array;
  /** The values that agents change: {@link cells}, or a copy between {@link hold} and {@link commit}. */
  #written: Float64Array;
  /** Whether simultaneous agents have taken more from a cell than it had, although each saw enough. */
  isOverdrawn = false;

  constructor(name: string, settings: FieldSettings, { width, height, wrap = true }: SpaceSettings) {
    this.name = name;
    this.#width = width;
    this.#height = height;
    this.#wraps = wrap;
    this.#decay = settings.decay ?? 0;
    this.#diffusion = settings.diffusion ?? 0;
    this.cells = new Float64Array(width * height);
    this.#spare = new Float64Array(width * height);
    this.#written = this.cells;
  }

  get(x: number, y: number): number {
    const cell = this.#find(x, y);
    return cell === outside ? 0 : this.cells[cell]!;
  }

  set(x: number, y: number, value: number): void {
    this.#written[this.#findWritable(x, y, value)] = value;
  }

  add(x: number, y: number, amount: number): void {
    const cell = this.#findWritable(x, y, amount);
    const sum = this.#written[cell]! + amount;
    if (sum < 0 && this.cells[cell]! + amount >= 0) this.isOverdrawn = true;
    this.#written[cell] = sum;
  }

  fill(valueAt: (x: number, y: number) => number): void {
    for (let y = 0; y < this.#height; y++) {
      for (let x = 0; x < this.#width; x++) this.set(x, y, valueAt(x, y));
    }
  }

  total(): number {
    let sum = 0;
    for (let cell = 0; cell < this.cells.length; cell++) sum += this.cells[cell]!;
    return sum;
  }

  /** Hides the following changes until {@link commit}. */
  hold(): void {
    this.#spare.set(this.cells);
    this.#written = this.#spare;
  }

  commit(): void {
    this.cells.set(this.#spare);
    this.#written = this.cells;
  }

  /** Applies one step of diffusion and decay. */
  update(): void {
    if (this.#diffusion > 0) this.#diffuse();
    else if (this.#decay === 0) return;
    const { cells } = this;
    const kept = 1 - this.#decay;
    for (let cell = 0; cell < cells.length; cell++) {
      cells[cell] = Math.abs(cells[cell]!) < valueMin ? 0 : cells[cell]! * kept;
    }
  }

  /** Each cell gives an equal part to its eight neighbours. At an edge it keeps the parts of the missing ones. */
  #diffuse(): void {
    const { cells } = this;
    const width = this.#width;
    const height = this.#height;
    const sums = this.#spare;
    const part = this.#diffusion / 8;
    const across = this.#wraps ? 1 : 0;
    for (let start = 0; start < cells.length; start += width) {
      for (let x = 0; x < width; x++) {
        const left = x > 0 ? cells[start + x - 1]! : across * cells[start + width - 1]!;
        const right = x < width - 1 ? cells[start + x + 1]! : across * cells[start]!;
        sums[start + x] = left + cells[start + x]! + right;
      }
    }
    for (let y = 0; y < height; y++) {
      const rowCount = 1 + (y > 0 ? 1 : across) + (y < height - 1 ? 1 : across);
      for (let x = 0, cell = y * width; x < width; x++, cell++) {
        const count = rowCount * (1 + (x > 0 ? 1 : across) + (x < width - 1 ? 1 : across)) - 1;
        const below = y > 0 ? sums[cell - width]! : across * sums[cells.length - width + x]!;
        const above = y < height - 1 ? sums[cell + width]! : across * sums[x]!;
        const own = cells[cell]!;
        cells[cell] = own * (1 - part * count) + part * (below + sums[cell]! + above - own);
      }
    }
  }

  #find(x: number, y: number): number {
    if (!Number.isFinite(x) || !Number.isFinite(y)) {
      throw new RangeError(`The field "${this.name}" needs a position of two numbers, not (${x}, ${y})`);
    }
    const width = this.#width;
    const height = this.#height;
    if (x >= 0 && x < width && y >= 0 && y < height) return (y | 0) * width + (x | 0);
    if (!this.#wraps) return outside;
    return (
      (((Math.floor(y) % height) + height) % height) * width + (((Math.floor(x) % width) + width) % width)
    );
  }

  #findWritable(x: number, y: number, value: number): number {
    const cell = this.#find(x, y);
    if (cell === outside) {
      throw new RangeError(
        `(${x}, ${y}) is outside the field "${this.name}", which has ${this.#width} by ${this.#height} cells`,
      );
    }
    if (!Number.isFinite(value)) {
      throw new RangeError(`The field "${this.name}" needs a finite number after x and y, not ${value}`);
    }
    return cell;
  }
}
