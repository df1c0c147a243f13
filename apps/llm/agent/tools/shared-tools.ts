/** Tools across the mesh: a call travels as a task to the agent that has the tool, and runs under that agent's rules. */
import * as z from 'zod';
import type { Agent, CapabilityAnnouncement } from '../../../../client/connection/index.ts';
import type { TeamContent } from '../../../../client/internal.ts';
import { requestTask } from '../../../../client/work/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { isDid } from '../../../../protocol/identity/did.ts';
import type { CallContext } from '../call-context.ts';
import { digestJson } from '../journal.ts';
import type { CallTool } from './guard-tools.ts';
import { type AgentTool, summaryOfTool } from './tool.ts';

/** The one field of such a task's content. */
const mark = 'amp/1/tools';
const object = z.record(z.string(), z.unknown());
const askedSchema = z.union([
  z.literal('list'),
  z.object({ name: z.string(), input: object, key: z.string(), work: z.string().max(200) }),
]);
const listSchema = z.object({
  tools: z.array(
    z.object({
      name: z.string().regex(/^\w{1,64}$/),
      description: z.string(),
      input: object,
      output: object.optional(),
      isWrite: z.boolean(),
    }),
  ),
});
const resultSchema = z.object({
  text: z.string(),
  data: z.unknown().optional(),
  isError: z.boolean().optional(),
});

/** The time limits for listing another agent's tools, and for a call, which may wait for a person's approval. */
const listMs = 20_000;
const callMs = 3_600_000;

/** The answer to a task that asks for tools; `undefined` for any other task. */
export async function lendTools(
  content: TeamContent,
  callContext: CallContext,
  own: { readonly tools: readonly AgentTool[]; readonly callTool: CallTool },
): Promise<TeamContent | undefined> {
  if (typeof content === 'string' || content[mark] === undefined) return undefined;
  const asked = askedSchema.parse(content[mark]);
  const shared = own.tools.filter(({ sharedWith = false }) =>
    typeof sharedWith === 'boolean' ? sharedWith : sharedWith.includes(callContext.asker),
  );
  if (shared.length === 0) throw new Error(`it shares no tools with ${callContext.asker} (field \`share\`)`);
  // Send JSON text, because schemas and data may be nested deeper than a message allows.
  if (asked === 'list') return JSON.stringify(listSchema.parse({ tools: shared }));
  // The arguments are part of the key, so that an approval covers only these arguments.
  const use = {
    callContext: { ...callContext, id: asked.work, request: 'another agent’s call' },
    key: `lent ${digestJson([callContext.asker, asked])}`,
  };
  return JSON.stringify(await own.callTool(shared, asked, use));
}

/**
 * The tools that another agent shares with this one.
 * @param lender its DID, or its name with or without the number
 */
export async function borrowTools(
  agent: Agent,
  lender: string,
  signal: AbortSignal,
): Promise<readonly AgentTool[]> {
  const did = isDid(lender) ? lender : await findLender(agent, lender);
  const listed = await requestTask(agent, did, { [mark]: 'list' }, { deadlineMs: listMs, signal });
  return listSchema.parse(JSON.parse(String(listed.content))).tools.map((tool) => ({
    ...tool,
    async run(input, { callContext, key }) {
      const asked = { name: tool.name, input, key: digestJson(key), work: callContext.id };
      const { content } = await requestTask(
        agent,
        did,
        { [mark]: asked },
        {
          deadlineMs: callMs,
          signal: callContext.signal,
          onPartial: (part) => typeof part === 'object' && callContext.onDoing?.(String(part.doing)),
        },
      );
      return resultSchema.parse(JSON.parse(String(content)));
    },
  }));
}

async function findLender(agent: Agent, name: string): Promise<Did> {
  const { items } = await agent.askNode({ type: 'query', what: 'agents', limit: 1_000 });
  const named = (items as Awaited<ReturnType<Agent['listAgents']>>).filter(
    (item) => item.isOnline && [name, `${name}-0`].includes(item.name),
  );
  if (named.length === 1) return named[0]!.did;
  throw new Error(
    named.length === 0
      ? 'no such agent is online'
      : `${named.length} agents have that name; use a DID instead`,
  );
}

/** The number of tools described by one capability record. It keeps the record small and each tool findable. */
const toolsPerRecord = 6;
const recordsMax = 24;

/** Capabilities by which an agent is found for its tools: by their names, and by what they do. */
export function describeToolCapabilities(tools: readonly AgentTool[]): readonly CapabilityAnnouncement[] {
  const groups = Map.groupBy(tools, (_, at) => Math.floor(at / toolsPerRecord));
  return [...groups].slice(0, recordsMax).map(([at, group]) => ({
    capability: `tools-${at}`,
    text: `Tools: ${group.map((tool) => `${tool.name} (${summaryOfTool(tool)})`).join('; ')}`,
    resources: { tools: group.map(({ name }) => name) },
  }));
}
