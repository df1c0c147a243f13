/** A call on the serving node, from the moment that it has its slot. */
import type { ServerHttp2Stream } from 'node:http2';
import type { InferenceRoute, ModelFacts, ModelServer } from '../../protocol/models/shared-models.ts';
import type { Allowance } from './allowance.ts';
import type { AnswerSizes } from './answer-limit.ts';
import type { EngineProgress } from './engine-progress.ts';
import type { OnRefused } from './pacer.ts';
import type { Post } from './upstream.ts';
import type { CallHead, Used } from './wire.ts';

export interface Call {
  readonly stream: ServerHttp2Stream;
  readonly route: InferenceRoute;
  readonly head: CallHead;
  readonly server: ModelServer;
  readonly model: ModelFacts;
  readonly allowance: Allowance;
  readonly signal: AbortSignal;
  readonly post: Post;
  /** Absent if the server has no gauges. */
  readonly progress: EngineProgress | undefined;
  /** The facts that earlier calls have shown of the model. */
  readonly learned: AnswerSizes & { readonly refusedFields: Set<string> };
  /** Stores the call's reservation, if it has a budget. */
  readonly onSending: () => void;
  readonly onLimited: OnRefused;
  /** The call's usage. It is absent if the LLM server was not called, or has refused for no fault of the input. */
  used?: Used;
  isComplete?: boolean;
  /** The LLM server has refused it, or has broken off. */
  hasFailed?: boolean;
  cachedTokens?: number | undefined;
  /** The time until the LLM server began its reply. */
  replyMs?: number | undefined;
}
