/**
 * Shared models. `router.ts` takes a call on the caller's node to a server, through `tunnel.ts`. There `provider.ts`
 * admits it, `ledger.ts` applies the budgets, and `upstream.ts` calls the LLM server. For `ampmesh:auto`, `auto/` first
 * chooses the model. `docs/sharing.md` describes the feature.
 */
export { createModelSharing, type ModelSharing } from './model-sharing.ts';
export type { ForwardedReply } from './router.ts';
export { toErrorBody } from './wire.ts';
