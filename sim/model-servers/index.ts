/**
 * Simulated LLM servers, which speak vLLM's HTTP API. `engine.ts` is the GPU, and `prefix-cache.ts` its memory.
 *
 * @example
 * const server = services.shareModel(0, { slots: 8, price: { in: 1, out: 4 } });
 * server.fail({ status: 529 }, { forMs: 20_000 });
 */
export { isHosted, ModelServer } from './model-server.ts';
export type {
  ModelFailure,
  SimulatedModelInit,
} from './model-server-types.ts';
