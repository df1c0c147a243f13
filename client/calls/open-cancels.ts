/**
 * The cancellations that no reply has confirmed. A node drops one while either agent is away, and the handler would then
 * go on until its deadline. So the caller probes the worker, and repeats them once it answers.
 * `python/ampmesh/calls/open_cancels.py` does the same.
 */

/** In ticks of half a second. After 30 s of silence, the worker's node cancels the calls of a lost caller itself. */
const ticksMax = 60;

export class OpenCancels {
  readonly #byWorker = new Map<string, { readonly ids: Set<string>; tickCount: number }>();

  get isEmpty(): boolean {
    return this.#byWorker.size === 0;
  }

  add(worker: string, id: string): void {
    const ids = this.#byWorker.get(worker)?.ids ?? new Set();
    this.#byWorker.set(worker, { ids: ids.add(id), tickCount: 0 });
  }

  confirm(worker: string, id: string): void {
    const ids = this.#byWorker.get(worker)?.ids;
    if (ids?.delete(id) && ids.size === 0) this.#byWorker.delete(worker);
  }

  /** Returns the ids of a worker's cancelled calls, and forgets them. */
  take(worker: string): Iterable<string> {
    const ids = this.#byWorker.get(worker)?.ids ?? [];
    this.#byWorker.delete(worker);
    return ids;
  }

  /** Call it while the caller's node is up. Returns the workers to probe. */
  tick(): string[] {
    for (const [worker, open] of this.#byWorker) {
      open.tickCount += 1;
      if (open.tickCount > ticksMax) this.#byWorker.delete(worker);
    }
    return [...this.#byWorker.keys()];
  }
}
