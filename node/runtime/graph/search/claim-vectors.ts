/** Embeds a space's texts in the background, in short slices so that the node stays responsive. */
import type { EntityTable } from '../../../../crdt/graph/index.ts';
import { commonOf, type VectorSource } from '../../../../discovery/vector-source.ts';
import type { PeerCore } from '../../core/index.ts';
import type { DenseService } from '../../discovery/index.ts';
import { SketchIndex } from './sketch-index.ts';
import type { TextIndex } from './text-index.ts';

/** A slice of the built-in embedder ends at one of these limits. */
const slice = { texts: 256, ms: 10 };
/** Before a search, the built-in embedder may work for this long. */
const searchSliceMs = 100;
/** Writes come in bursts, so embedding starts a little later. */
const startMs = 200;
const modelBatch = 8;
/** Models read only the start of a text, and some services refuse a long or empty one. */
const modelCharsMax = 2_000;
const retryMs = { min: 5_000, max: 600_000 };
/** A search waits for the model only if so few texts are pending, and only for this long. */
const awaited = { texts: 32, ms: 3_000 };

export interface ClaimVectorsComponents {
  readonly core: Pick<PeerCore, 'clock' | 'timers'>;
  readonly vectors: VectorSource;
  readonly dense?: Pick<DenseService, 'space' | 'embedUncached'> | undefined;
  readonly entities: EntityTable;
  readonly texts: TextIndex;
  readonly onWritten: () => void;
}

export class ClaimVectors {
  readonly builtin: SketchIndex;
  readonly #parts: ClaimVectorsComponents;
  readonly #name: string;
  readonly #timers = new Set<string>();
  readonly #waiting = new Set<() => void>();
  #model: SketchIndex | undefined;
  #isModelBusy = false;
  #retryMs = retryMs.min;
  #searchCount = 0;
  #isStopped = false;

  constructor(parts: ClaimVectorsComponents, space: string) {
    this.#parts = parts;
    this.#name = `memory-vectors ${space}`;
    this.builtin = new SketchIndex(parts.texts.vectors('builtin', parts.vectors.space));
  }

  /** The model's vectors, once the model is available. */
  get model(): SketchIndex | undefined {
    const { dense, vectors, texts } = this.#parts;
    if (dense === undefined || dense.space === commonOf(vectors).space) return undefined;

    this.#model ??= new SketchIndex(texts.vectors('model', dense.space));
    return this.#model;
  }

  embedBuiltin(text: string): Int8Array {
    const { vectors } = this.#parts;
    return vectors.quantize(vectors.embed(text));
  }

  /** Starts to embed the pending texts soon. */
  wake(): void {
    this.#after(startMs, 'builtin', () => this.#runBuiltin(slice.ms));
    if (this.#parts.dense !== undefined) this.#after(startMs, 'model', () => this.#runModel());
  }

  /** Embeds the last few texts before a search, and with `query` also that. A long backlog does not delay `done`. */
  prepare(query: string | undefined, done: (vector: Int8Array | undefined) => void): void {
    this.#runBuiltin(searchSliceMs);
    const { model } = this;
    if (query === undefined || model === undefined) return done(undefined);

    const timer = `search ${this.#searchCount++}`;
    let vector: Int8Array | undefined;
    const finish = () => {
      if (!this.#waiting.delete(check)) return;
      this.#cancel(timer);
      done(vector);
    };
    const check = () => {
      if (this.#isStopped) return finish();
      const pendingCount = model.table.pending(awaited.texts + 1).length;
      const isWorthWaiting = this.#isModelBusy && pendingCount > 0 && pendingCount <= awaited.texts;
      if (vector !== undefined && !isWorthWaiting) finish();
    };

    this.#waiting.add(check);
    this.#after(awaited.ms, timer, finish);
    this.#parts.dense!.embedUncached([query], (made) => {
      vector = made?.[0];
      if (vector === undefined) return finish();
      this.#runModel();
      check();
    });
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) this.#cancel(timer);
    for (const check of this.#waiting) check();
  }

  #runBuiltin(forMs: number): void {
    const { clock } = this.#parts.core;
    const endMs = clock.nowMs() + forMs;
    const pending = this.builtin.table.pending(slice.texts);
    if (pending.length === 0) return;

    for (const number of pending) {
      this.builtin.put(number, this.embedBuiltin(this.#textOf(number)));
      if (clock.nowMs() >= endMs) break;
    }
    this.#parts.onWritten();
    this.#after(1, 'builtin', () => this.#runBuiltin(slice.ms));
  }

  #runModel(): void {
    if (this.#isModelBusy || this.#isStopped) return;
    const { model } = this;
    if (model === undefined) return this.#retryModel();

    const pending = model.table.pending(modelBatch);
    if (pending.length === 0) return;

    const { core, dense, texts, onWritten } = this.#parts;
    const startedAtMs = core.clock.nowMs();
    const batch = pending.map(
      (number) => this.#textOf(number).slice(0, modelCharsMax).toWellFormed().trim() || '-',
    );
    this.#isModelBusy = true;
    dense!.embedUncached(batch, (made) => {
      this.#isModelBusy = false;
      if (this.#isStopped) return;

      if (made === undefined) this.#retryModel();
      else {
        // A text may have been changed or erased meanwhile.
        for (const [at, number] of pending.entries()) {
          if (texts.idOf(number) !== undefined) model.put(number, made[at]!);
        }
        onWritten();
        this.#continueModel(core.clock.nowMs() - startedAtMs);
      }
      for (const check of this.#waiting) check();
    });
  }

  /** Unless a search waits, a backlog takes half of the model's time. */
  #continueModel(tookMs: number): void {
    this.#retryMs = retryMs.min;
    this.#cancel('model');
    if (this.#waiting.size > 0) this.#runModel();
    else this.#after(tookMs, 'model', () => this.#runModel());
  }

  #retryModel(): void {
    this.#after(this.#retryMs, 'model', () => this.#runModel());
    this.#retryMs = Math.min(retryMs.max, 2 * this.#retryMs);
  }

  #textOf(number: number): string {
    const { entities, texts } = this.#parts;
    return entities.get(texts.idOf(number)!)!.body.text;
  }

  /** Sets a timer, unless it is already set. */
  #after(ms: number, timer: string, act: () => void): void {
    if (this.#timers.has(timer) || this.#isStopped) return;

    const { clock, timers } = this.#parts.core;
    this.#timers.add(timer);
    timers.apply(this.#name, { type: 'set-timer', timer, dueAtMs: clock.nowMs() + ms }, () => {
      this.#timers.delete(timer);
      act();
    });
  }

  #cancel(timer: string): void {
    this.#timers.delete(timer);
    this.#parts.core.timers.apply(this.#name, { type: 'cancel-timer', timer }, () => undefined);
  }
}
