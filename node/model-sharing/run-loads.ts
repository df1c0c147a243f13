/** Counts how the calls of each stored run fare at this node's servers, and sums that over all nodes. */
import * as z from 'zod';
import { BoundedCache } from '../../protocol/collections/bounded-cache.ts';
import { type RunLoad, runLoadSchema } from '../../protocol/models/run-load.ts';
import type { CatalogEntry } from './catalog.ts';

/** The run's id follows. */
export const loadPath = '/load?';

export const nodeLoadSchema = runLoadSchema.omit({ free: true, down: true, isLocal: true }).extend({
  isHosted: z.boolean(),
  /** The models that the run has called at this node. */
  called: z.array(z.string()),
  /** The free slots of each server of this node, with its agent and its models. */
  servers: z.array(z.object({ agent: z.string(), free: z.number(), models: z.array(z.string()) })),
});
type NodeLoad = z.infer<typeof nodeLoadSchema>;

const runsMax = 1_000;

const newCounts = () => ({
  running: 0,
  waiting: 0,
  limited: 0,
  isHosted: false,
  called: new Set<string>(),
});

export class RunLoads {
  readonly #runs = new BoundedCache<string, ReturnType<typeof newCounts>>(runsMax);

  /** Tracks one call of the run. Call this when the call begins to wait. */
  track(run: string, model: string, isHosted: boolean) {
    const counts = this.#runs.get(run, newCounts);
    let state: 'waiting' | 'running' = 'waiting';
    counts.called.add(model);
    counts.isHosted ||= isHosted;
    counts.waiting += 1;

    return {
      /** @param wasPaced a provider's rate has held it up */
      start(wasPaced: boolean): void {
        state = 'running';
        counts.waiting -= 1;
        counts.running += 1;
        counts.limited += Number(wasPaced);
      },
      end(): void {
        counts[state] -= 1;
      },
    };
  }

  read(run: string): Omit<NodeLoad, 'servers'> {
    const counts = this.#runs.peek(run) ?? newCounts();
    return { ...counts, called: [...counts.called] };
  }
}

export function sumLoads(loads: readonly NodeLoad[], catalog: readonly CatalogEntry[]): RunLoad {
  const sum = (field: 'running' | 'waiting' | 'limited') =>
    loads.reduce((total, load) => total + load[field], 0);
  const called = new Set(loads.flatMap((load) => load.called));
  const pool = loads
    .flatMap(({ servers }) => servers)
    .filter(({ models }) => models.some((name) => called.has(name)));
  const downEntries = catalog.filter(({ isDown, model }) => isDown && called.has(model.name));
  const down = new Set<string>(downEntries.map(({ credential }) => credential.agent));

  return {
    running: sum('running'),
    waiting: sum('waiting'),
    limited: sum('limited'),
    free: pool.reduce((total, { agent, free }) => total + (down.has(agent) ? 0 : free), 0),
    down: down.size,
    isLocal: pool.length > 0 && !loads.some(({ isHosted }) => isHosted),
  };
}
