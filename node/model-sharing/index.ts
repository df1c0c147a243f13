/**
 * Shared models. `router.ts` takes a call on the caller's node to a server, through `tunnel.ts`. There `provider.ts`
 * admits it, `ledger.ts` applies the budgets, `pacer.ts` the provider's rate limit, and `run-call.ts` calls the LLM server.
 * For `ampmesh:auto`, `auto/` first chooses the model. Only `protocol/models/apis/` knows the fields of requests and replies. `docs/sharing.md` describes the feature.
 */

export {
  answerBytesMax,
  apiOf,
  explainNoAnswer,
  type ModelApi,
  pickHeaders,
  pickReplyHeaders,
  readApiKey,
} from '../../protocol/models/apis/index.ts';
export type { Caller } from './callers.ts';
export {
  causeOfFault,
  type ForwardedReply,
  findCause,
  toCauseHeaders,
  toFailure,
} from './forwarded-reply.ts';
export { readRequest } from './inference-request.ts';
export { createModelSharing, type ModelSharing } from './model-sharing.ts';
export { type OnRequest, openTunnels, type Tunnels } from './tunnel.ts';
export { type Post, post } from './upstream.ts';
export { callEnded, decodeUsed, readAll, toErrorBody } from './wire.ts';
