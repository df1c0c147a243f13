/**
 * The serving node's knowledge of the models that an Ollama server has in memory. `/api/ps` lists a model from the start
 * of its loading. A request for one that does not fit waits until another has finished its calls and is unloaded.
 */
import * as z from 'zod';
import { BoundedCache } from '../../protocol/collections/bounded-cache.ts';
import { isSameModel, type ModelServer } from '../../protocol/models/shared-models.ts';

export const loadedPath = '/loaded';

const memorySchema = z.object({
  /** The shared models that it will hold after its running calls. */
  loaded: z.array(z.string()),
  /** The time since the server's last call through the mesh. It is 0 during a call. */
  idleMs: z.number().min(0),
  loadMs: z.number().min(0),
  /** How long the server has had calls without completing one. */
  stalledMs: z.number().min(0).optional(),
});
export type ServerMemory = z.infer<typeof memorySchema>;
/**
 * The memory of each server, by the DID that announces it. A server that does not report its loaded models is left
 * out.
 */
export const memoriesSchema = z.record(z.string(), memorySchema);

const psSchema = z.object({ models: z.array(z.object({ name: z.string(), digest: z.string().optional() })) });
type Listed = z.infer<typeof psSchema>['models'];
const psTimeoutMs = 3_000;
const psFreshMs = 500;
const tagsFreshMs = 60_000;
/** Until a load has been timed: about 5 GB from a SATA SSD. */
const loadMs = { assumed: 10_000, min: 1_000 };
export const loadMsMax = 120_000;
const serversMax = 1_000;

const newState = () => ({
  listed: undefined as readonly string[] | undefined,
  /** All names of the server's models. `ollama cp` gives a model a second one, which `/api/ps` does not list. */
  tags: { readAt: 0, models: [] as Listed },
  /** For such a name, the one under which the model is loaded. */
  loadedNames: new Map<string, string>(),
  reading: Promise.resolve(),
  readAt: 0,
  running: [] as string[],
  usedAt: 0,
  /** When the server last completed a call, or got a call while it was idle. */
  progressedAt: 0,
  /** The time until the latest reply of a loaded model began. */
  warmMs: 0,
  loadMs: loadMs.assumed,
});

export class LoadedModels {
  readonly #states = new BoundedCache<string, ReturnType<typeof newState>>(serversMax);

  async describe(server: ModelServer): Promise<ServerMemory | undefined> {
    if (server.isHosted) return undefined;

    const state = this.#states.get(server.url, newState);
    if (Date.now() - state.readAt > psFreshMs) {
      state.readAt = Date.now();
      state.reading = readLoaded(server, state);
    }
    await state.reading;
    if (state.listed === undefined) return undefined;

    const asLoaded = (name: string) => state.loadedNames.get(name) ?? name;
    const held = listHeld(state.listed, state.running.map(asLoaded));
    return {
      loaded: server.models.flatMap(({ name }) =>
        held.some((loadedName) => isSameModel(loadedName, asLoaded(name))) ? name : [],
      ),
      idleMs: state.running.length > 0 ? 0 : Math.max(1, Date.now() - state.usedAt),
      loadMs: state.loadMs,
      stalledMs: state.running.length > 0 ? Math.max(0, Date.now() - state.progressedAt) : 0,
    };
  }

  /** Returns a function for the call's end, which takes the time until a successful reply began. */
  track({ url }: ModelServer, model: string): (replyMs: number | undefined) => void {
    const state = this.#states.get(url, newState);
    const isAlone = state.running.push(model) === 1;
    const isLoaded = state.listed?.some((loadedName) =>
      isSameModel(loadedName, state.loadedNames.get(model) ?? model),
    );
    if (isAlone) state.progressedAt = Date.now();

    return (replyMs) => {
      state.running.splice(state.running.indexOf(model), 1);
      state.usedAt = Date.now();
      if (replyMs !== undefined) state.progressedAt = state.usedAt;
      if (replyMs === undefined || !isAlone || isLoaded === undefined) return;

      if (isLoaded) state.warmMs = replyMs;
      else state.loadMs = Math.min(loadMsMax, Math.max(loadMs.min, replyMs - state.warmMs));
    };
  }
}

/**
 * A server that holds one model, while calls wait for another, is about to swap. If both counted, each would attract
 * further calls, and the server would swap for ever.
 */
export function listHeld(listed: readonly string[], running: readonly string[]): readonly string[] {
  const awaited = running.filter((model) => !listed.some((loadedName) => isSameModel(loadedName, model)));
  return listed.length <= 1 && awaited.length > 0 ? awaited.slice(-1) : [...listed, ...awaited];
}

async function readLoaded(server: ModelServer, state: ReturnType<typeof newState>): Promise<void> {
  const loaded = await listModels(server, 'ps');
  if (loaded === undefined) return;

  if (loaded.some(({ digest }) => digest) && Date.now() - state.tags.readAt > tagsFreshMs) {
    state.tags = { readAt: Date.now(), models: (await listModels(server, 'tags')) ?? [] };
  }
  state.listed = loaded.map(({ name }) => name);
  state.loadedNames = new Map(
    state.tags.models.flatMap(({ name, digest }) => {
      const same = loaded.find((loadedModel) => digest && loadedModel.digest === digest);
      return same === undefined ? [] : [[name, same.name]];
    }),
  );
}

/** Other servers lack these routes, and are then chosen by their load alone. */
async function listModels({ url, headers }: ModelServer, route: 'ps' | 'tags'): Promise<Listed | undefined> {
  const init = { headers, redirect: 'error', signal: AbortSignal.timeout(psTimeoutMs) } as const;
  const [reply] = await Promise.allSettled([
    fetch(`${url.replace(/\/v1\/?$/, '')}/api/${route}`, init).then((response) => response.json()),
  ]);
  return reply.status === 'fulfilled' ? psSchema.safeParse(reply.value).data?.models : undefined;
}
