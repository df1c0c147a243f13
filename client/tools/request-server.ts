/** Sends one request to a tool server: as a call, or as a task where calls are not available. */

import type { Did } from '../../protocol/brand.ts';
import { type RequestTerms, readTraceContext } from '../../protocol/calls/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { lostAfterMs } from '../../protocol/machines/liveness.ts';
import type { Credential } from '../../protocol/privacy/index.ts';
import { type Agent, readRequesterIdentity } from '../connection/index.ts';
import { onceGone, requestTask } from '../work/index.ts';
import {
  type ToolProgress,
  type ToolRequest,
  toolProgressSchema,
  toolRequestMark,
  toolsSkill,
} from './tool-protocol.ts';

export interface ToolRequestInit {
  /** Shows for whom the agent acts. @default its own, unless it works for other people */
  readonly credential?: Credential | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Set it if you pass on what an LLM has chosen. A skill that is not read-only then waits for a person. */
  readonly forLlm?: boolean | undefined;
  /** Receives the tool's progress, and a notice if the call waits for approval. */
  readonly onProgress?: ((progress: ToolProgress) => void) | undefined;
  /** The W3C Trace Context of the call. */
  readonly traceparent?: string | undefined;
  readonly tracestate?: string | undefined;
  /** @internal */
  readonly terms?: RequestTerms | undefined;
}

/** No event tells the sender of a task that its worker has gone. Two checks in a row must miss it. */
const checkMs = 2_000;

/** @throws AmpError AMP-1407 if the server was lost during the request */
export async function requestServer(
  agent: Agent,
  server: { readonly did: Did; readonly name: string; readonly instances?: readonly Did[] },
  asked: ToolRequest,
  timeoutMs: number,
  init: ToolRequestInit,
): Promise<unknown> {
  const credential = init.credential ?? (await readRequesterIdentity(agent))?.credential;
  const request = {
    ...asked,
    credential,
    isProgram: init.forLlm !== true && agent.calls.chooser === undefined,
  };
  const { traceparent, tracestate } = readTraceContext(init);
  const terms = { ...init.terms, tracestate };
  const onItem = (item: unknown) => init.onProgress?.(toolProgressSchema.safeParse(item).data ?? {});
  const lostError = (machine?: unknown) =>
    new AmpError(
      'AMP-1407',
      `The server ${server.name}${machine ? ` on ${machine}` : ''} was lost during the call, which may or may not have taken effect.`,
      machine ? { machine } : {},
      undefined,
      'Check before you call again.',
    );

  async function byMail({ did }: { readonly did: Did }): Promise<unknown> {
    const lost = new AbortController();
    const unwatch = onceGone(agent, { did, awayMs: 2 * checkMs }, () => lost.abort(lostError()));
    const signal = AbortSignal.any([lost.signal, ...(init.signal === undefined ? [] : [init.signal])]);
    const content = { [toolRequestMark]: JSON.stringify(request) };
    const task = requestTask(agent, did, content, {
      deadlineMs: timeoutMs,
      signal,
      onPartial: onItem,
      ...(traceparent && { callFacts: { trace: traceparent }, terms }),
    });
    return JSON.parse(String((await task.finally(unwatch)).content));
  }

  const isIdempotent = asked.call === undefined;
  return agent.calls
    .call(
      {
        skill: toolsSkill,
        value: request,
        timeoutMs,
        signal: init.signal,
        traceparent,
        terms,
        isIdempotent,
        onItem,
        awayMsMax: 2 * checkMs,
        // The node reports a closed connection only to the calls that were open then.
        silenceMs: lostAfterMs,
      },
      { replicas: () => server.instances?.map((did) => ({ did, name: server.name })) ?? [server], byMail },
    )
    .catch((error: unknown) => {
      throw isErrorNamed(error, 'outcome-unknown') ? lostError(error.facts.machine) : error;
    });
}
