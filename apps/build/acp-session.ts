/**
 * One process and one session of a coding agent that speaks the Agent Client Protocol (ACP).
 * @see https://agentclientprotocol.com
 */
import { rmSync } from 'node:fs';
import { Readable, Writable } from 'node:stream';
import * as acp from '@agentclientprotocol/sdk';
import * as z from 'zod';
import type { Agent } from '../../client/connection/index.ts';
import { askPerson } from '../../client/decisions/index.ts';
import { type AwardedTask, askWithRequester, reasonOf } from '../../client/internal.ts';
import { AmpError } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { startMemberProcess } from '../host/member-process.ts';
import { createTaskFolder } from '../host/watchdog.ts';
import { markWorkerFolder } from './git/index.ts';

export interface AcpUsage {
  readonly tokens: number;
  /** In the currency that the coding agent reports. */
  readonly cost: number;
}

export interface AcpSessionInit {
  /** A shell command of the user. */
  readonly command: string;
  readonly cwd: string;
  readonly prompt: acp.ContentBlock[];
  readonly signal: AbortSignal;
  /** Permission requests go to the approval queue of this agent's node, with `about` as their background. */
  readonly agent: Agent;
  readonly about: { readonly task: string; readonly from: string };
  /**
   * Approval requests also appear at the node of this task's requester, where an approval counts only if it
   * is trusted.
   */
  readonly requester?: { readonly work: AwardedTask; readonly isTrusted: boolean } | undefined;
  /** Tells the requester and the user that the session waits for a person, or why it got no permission. */
  readonly onNotice: (text: string) => void;
  /** Called for each new tool call, and for each update of one. */
  readonly onToolCall?: (call: acp.ToolCallUpdate, isNew: boolean) => void;
  readonly onProgress?: (share: number) => void;
  /** Called with the usage since the last call, and with the agent's text so far. */
  readonly onUsage?: (usage: AcpUsage, said: string) => void;
}

/** Startup timeout. It is long because `npx` may have to download the agent first. */
const greetingMsMax = 60_000;
/** With the grace period before SIGKILL, a cancelled agent is gone within 3 s. */
const cancelMs = 500;
const saidCharsMax = 2 ** 20;
/** Longest permission request, about half the message size limit. An approver must see it in full. */
const questionCharsMax = 30_000;
/** Token counts outside the stable protocol: `usage` of a prompt's response, and Qwen Code's `_meta.usage` of each LLM call. */
const countedSchema = z.object({ usage: z.object({ totalTokens: z.int().min(0) }) });

/** Starts the agent once, so that a wrong command is noticed now. @throws AmpError AMP-2205 */
export async function checkAcpCommand(command: string, workerName: string): Promise<void> {
  const cwd = createTaskFolder();
  try {
    markWorkerFolder(cwd, workerName);
    await connect(
      { command, cwd, signal: AbortSignal.timeout(greetingMsMax) },
      acp.client(),
      async () => undefined,
    );
  } catch (error) {
    const hint = 'The command runs in another folder, so use absolute paths in it';
    throw new AmpError(
      'AMP-2205',
      `"${command}" does not speak the Agent Client Protocol: ${reasonOf(error)}. ${hint}.`,
    );
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** Sends one prompt and returns the agent's text. @throws Error unless the agent ends its turn normally */
export async function runAcpSession(init: AcpSessionInit): Promise<string> {
  const { command, cwd, prompt, signal } = init;
  const calls = new Map<string, acp.ToolCallUpdate>();
  const known = (call: acp.ToolCallUpdate) => ({ ...calls.get(call.toolCallId), ...call });
  let replyText = '';
  const exited = new AbortController();
  const meter = createUsageMeter((usage) => init.onUsage?.(usage, replyText));
  const client = acp
    .client()
    .onRequest('session/request_permission', ({ params }) =>
      // Open approvals are withdrawn also when the coding agent crashes.
      askPermission(
        { ...params, toolCall: known(params.toolCall) },
        init,
        AbortSignal.any([signal, exited.signal]),
      ),
    )
    .onNotification('session/update', ({ params: { update } }) => {
      if (update.sessionUpdate === 'agent_message_chunk' && update.content.type === 'text') {
        replyText = (replyText + update.content.text).slice(-saidCharsMax);
      }
      if (update.sessionUpdate === 'tool_call') replyText = `${replyText.trimEnd()}\n\n`;
      if (update.sessionUpdate === 'tool_call' || update.sessionUpdate === 'tool_call_update') {
        calls.set(update.toolCallId, known(update));
        init.onToolCall?.(known(update), update.sessionUpdate === 'tool_call');
      }
      if (update.sessionUpdate === 'plan' && update.entries.length > 0) {
        init.onProgress?.(
          update.entries.filter(({ status }) => status === 'completed').length / update.entries.length,
        );
      }
      meter.readUpdate(update);
    });
  const response = await connect({ command, cwd, signal }, client, async (coder) => {
    const { sessionId } = await coder.request('session/new', { cwd, mcpServers: [] });
    signal.throwIfAborted();
    // If the notification fails, the process has ended already.
    signal.addEventListener(
      'abort',
      () => void coder.notify('session/cancel', { sessionId }).catch(() => undefined),
    );
    return coder.request('session/prompt', { sessionId, prompt });
  }).finally(() => exited.abort());
  meter.readResponse(response);
  signal.throwIfAborted();
  if (response.stopReason !== 'end_turn') {
    throw new Error(`the coding agent stopped (${response.stopReason}): ${replyText.trim().slice(-300)}`);
  }
  return replyText.trim();
}

/** Agents report the same tokens in up to three ways, so the largest total counts. */
function createUsageMeter(onUsage: (usage: AcpUsage) => void) {
  const totals = { calls: 0, contexts: 0, turn: 0, cost: 0 };
  let reported: AcpUsage = { tokens: 0, cost: 0 };
  let lastContext = 0;

  function report(): void {
    const before = reported;
    reported = { tokens: Math.max(totals.calls, totals.contexts, totals.turn), cost: totals.cost };
    if (reported.tokens > before.tokens || reported.cost > before.cost) {
      onUsage({ tokens: reported.tokens - before.tokens, cost: reported.cost - before.cost });
    }
  }

  return {
    readUpdate(update: acp.SessionUpdate): void {
      totals.calls += countedSchema.safeParse(update._meta).data?.usage.totalTokens ?? 0;
      if (update.sessionUpdate === 'usage_update') {
        // Each LLM call reads the whole context, so each new context size is at least that many tokens.
        if (update.used !== lastContext) totals.contexts += update.used;
        lastContext = update.used;
        totals.cost = Math.max(totals.cost, update.cost?.amount ?? 0);
      }
      report();
    },
    readResponse(response: unknown): void {
      totals.turn = countedSchema.safeParse(response).data?.usage.totalTokens ?? 0;
      report();
    },
  };
}

async function connect<Result>(
  { command, ...init }: { command: string; cwd: string; signal: AbortSignal },
  client: acp.ClientApp,
  use: (coder: acp.ClientContext) => Promise<Result>,
): Promise<Result> {
  init.signal.throwIfAborted();
  // After `session/cancel`, the agent gets a moment to end its own tools.
  const kill = new AbortController();
  const killSoon = () => setTimeout(() => kill.abort(), cancelMs).unref();
  init.signal.addEventListener('abort', killSoon);
  const running = startMemberProcess([command], {
    ...init,
    env: { PWD: init.cwd },
    signal: kill.signal,
    shell: true,
  });
  const input = Readable.toWeb(running.stdout) as ReadableStream<Uint8Array>;
  try {
    return await client.connectWith(acp.ndJsonStream(Writable.toWeb(running.stdin), input), async (coder) => {
      await coder.request('initialize', { protocolVersion: acp.PROTOCOL_VERSION, clientCapabilities: {} });
      return use(coder);
    });
  } catch (error) {
    init.signal.throwIfAborted();
    if (error instanceof acp.RequestError) throw new Error(describeRequestError(error), { cause: error });
    running.stop();
    throw new Error((await running.failure) ?? reasonOf(error));
  } finally {
    init.signal.removeEventListener('abort', killSoon);
    running.stop();
    await running.failure;
  }
}

/** JSON-RPC's message is often just "Internal error". The cause, such as a 401, is in `data`. */
function describeRequestError({ message, data }: acp.RequestError): string {
  const details = z.object({ details: z.unknown() }).safeParse(data).data?.details ?? data;
  const text = typeof details === 'string' ? details : JSON.stringify(details ?? {});
  return text === '{}' || message.includes(text) ? message : `${message}: ${oneLine(text, 500)}`;
}

/** Asks a person. Approval covers this call only, because "always" would persist in the coding agent's settings. */
async function askPermission(
  { toolCall, options }: acp.RequestPermissionRequest,
  { agent, about, requester, onNotice }: AcpSessionInit,
  signal: AbortSignal,
): Promise<acp.RequestPermissionResponse> {
  const { title, kind, rawInput, content, locations } = toolCall;
  const what = oneLine(title ?? kind ?? 'use a tool', 200);
  const shown = JSON.stringify({
    title,
    kind,
    input: rawInput ?? content,
    locations,
    ...about,
    task: oneLine(about.task, 500),
  });
  let isAllowed = false;
  try {
    if (shown.length > questionCharsMax) throw new Error('it is too long to be shown to a person');
    onNotice(`waits for a person ("ampmesh approvals" at its node): ${what}`);
    const asked = { question: `May ${agent.name} do this: ${what}?`, opinions: JSON.parse(shown), signal };
    const verdict =
      requester === undefined
        ? (await askPerson(agent, asked)).verdict
        : await askWithRequester(agent, requester.work, { ...asked, isTrusted: requester.isTrusted });
    isAllowed = verdict === 'approve';
    onNotice(`${isAllowed ? 'may' : 'may not'}: ${what}`);
  } catch (error) {
    if (signal.aborted) return { outcome: { outcome: 'cancelled' } };
    onNotice(`may not "${what}": ${reasonOf(error)}`);
  }
  const option = options.find(
    (permissionOption) => permissionOption.kind === (isAllowed ? 'allow_once' : 'reject_once'),
  );
  return {
    outcome:
      option === undefined ? { outcome: 'cancelled' } : { outcome: 'selected', optionId: option.optionId },
  };
}
