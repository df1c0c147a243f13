/** Serves tools to the mesh without an LLM. Each call passes the same approvals, journal and audit as an LLM agent's own. */

import type { Agent, AgentStore } from '../../../../client/connection/index.ts';
import {
  type IncomingCall,
  identify,
  Limiter,
  openBudgetAccount,
  type ToolProgress,
  toolRequestMark,
  toolRequestSchema,
  toolsSkill,
} from '../../../../client/internal.ts';
import type { SharedToolResult } from '../../../../client/tools/index.ts';
import { serveTasks, type TaskHandler } from '../../../../client/work/index.ts';
import { suggest } from '../../../../protocol/formatting/suggest.ts';
import { decide } from '../../../../protocol/privacy/index.ts';
import type { Audit } from '../call-context.ts';
import { openJournal } from '../journal.ts';
import { openToolApprovals } from './approvals.ts';
import { guardTools } from './guard-tools.ts';
import type { AgentTool } from './tool.ts';

interface ServeToolsInit {
  /** The list is read for each request, so it may change. */
  readonly tools: readonly AgentTool[];
  /** People, groups and DIDs. @default everybody but guests */
  readonly audience: readonly string[] | undefined;
  readonly store: AgentStore;
  readonly audit: Audit;
  readonly onProblem: (problem: string) => void;
}

/** Most of the open calls wait for a person. */
const callsMax = 256;
/** More would tell a reader nothing. */
const progressPerSecondMax = 10;

/** Returns a function that stops serving. */
export function serveTools(
  agent: Agent,
  { tools, audience, store, audit, onProblem }: ServeToolsInit,
): () => void {
  const journal = openJournal(store);
  const approvals = openToolApprovals(agent, journal, onProblem);
  const callTool = guardTools({
    journal,
    approvals,
    audit,
    budget: openBudgetAccount({}, { usage: journal, journal }),
  });

  async function handle(
    request: unknown,
    { id, from, signal, emit }: Pick<IncomingCall, 'id' | 'from' | 'signal' | 'emit'>,
  ) {
    const { credential, names, call } = toolRequestSchema.parse(request);
    const caller = (await identify(agent, [{ agent: from, credential }]))[0]!;
    const usable = decide(caller, 'use', { kind: 'tools', name: agent.name, audience }).isAllowed
      ? tools
      : [];
    if (call === undefined) return usable.filter(({ name }) => names?.includes(name) ?? true).map(describe);

    let second = 0;
    let count = 0;
    function onProgress(progress: ToolProgress): void {
      const now = Math.floor(Date.now() / 1_000);
      count = now === second ? count + 1 : 1;
      second = now;
      // A caller that has gone needs no progress.
      if (count <= progressPerSecondMax) emit?.(progress).catch(() => undefined);
    }
    // The guard's own line names an address on this machine, which is of no use to the caller.
    const onDoing = (line: string) => {
      if (line.startsWith('waits')) {
        onProgress({
          message: `${call.name} waits for a person: "ampmesh approvals" on the machine that shares it`,
        });
      }
    };
    // `from` is of no use to a person, because every command has a new key.
    const who = caller.person ?? `the machine ${caller.machine ?? `…${(caller.signer ?? from).slice(-8)}`}`;
    const callContext = {
      id,
      asker: from,
      request: `a call by ${who}`,
      caller: who,
      signal,
      onDoing,
    };
    const tool = usable.filter(({ name }) => name === call.name);
    // The key makes a task that is delivered again return its first result.
    const result = await callTool(tool, call, { callContext, key: `${from} ${id} call`, onProgress });
    const hint =
      usable.length === 0 ? 'These tools are not shared with you.' : `There is no tool "${call.name}".`;
    const said =
      tool.length > 0
        ? result.text
        : `${hint}${suggest(
            call.name,
            usable.map(({ name }) => name),
          )}`;
    const { content: parts = [{ type: 'text', text: said }], data: structuredContent, isError } = result;
    return { content: parts, structuredContent, isError } satisfies SharedToolResult;
  }

  const handleTask: TaskHandler = async ({ id, from, content }, { signal, partial }) => {
    const text = typeof content === 'string' ? undefined : content[toolRequestMark];
    if (typeof text !== 'string') throw new Error('it only runs tools; see `ampmesh tools`');
    return JSON.stringify(
      await handle(JSON.parse(text), { id, from, signal, emit: (item) => partial(Object(item)) }),
    );
  };
  const tasks = serveTasks(agent, handleTask, { concurrencyMax: callsMax });
  const limiter = new Limiter(callsMax, callsMax);
  const stopCalls = agent.calls.serve(toolsSkill, async (call) => {
    const place = await limiter.enter(call.deadlineAt, call.signal);
    return handle(call.value, call).finally(place.leave);
  });
  return () => {
    // First, so that the open approval requests are withdrawn.
    tasks.stop();
    stopCalls();
    agent.calls.abort();
    approvals.stop();
  };
}

function describe({ name, description, input, output, isWrite, needsApproval = false }: AgentTool) {
  return { name, description, inputSchema: input, outputSchema: output, isReadOnly: !isWrite, needsApproval };
}
