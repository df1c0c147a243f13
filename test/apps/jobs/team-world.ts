/** LLM agents on three full peers in virtual time, so that each call can take as long as a slow model's: 2 to 90 s. */

import { expect } from 'vitest';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import {
  type Agent,
  type AskInit,
  ask,
  composeAnswer,
  connectAgent,
  createAgentKey,
  type ModelAgentInit,
  reportTeam,
  serveModel,
} from '../../../client.ts';
import type { createMeshPeer, MeshPeerInit } from '../../../node/runtime/mesh-peer.ts';
import { findJobMessageFault } from '../../../protocol/job/messages.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { type FlowWorld, inFlowWorld, pass } from '../../harness/flow-mesh.ts';

export interface Call extends ModelRequest {
  readonly by: string;
  /** The purpose of the call, inferred from its prompt. */
  readonly kind: 'plan' | 'ballot' | 'review' | 'notes' | 'facts' | 'text';
  /** What its tool calls returned so far. */
  readonly results: readonly string[];
}

/** A text, an answer as JSON, or a tool call. */
export type Reply = string | { readonly tool: string; readonly input: object } | Record<string, unknown>;

export type Role = Omit<ModelAgentInit, 'models'> & { readonly node?: number };

export interface TeamWorldInit {
  readonly roles: Readonly<Record<string, Role>>;
  readonly reply: (call: Call) => Reply | Promise<Reply>;
  /** @default 2, 90, 31, 7 and 55 s in turn */
  readonly delayMs?: (call: Call) => number;
  /** Whether the LLMs research with tools. @default false */
  readonly hasTools?: boolean;
  /** The number of parameters that the LLMs' server states, together with support for tools. */
  readonly size?: number;
  readonly nodeCount?: number;
  readonly seed?: number;
  readonly roundTripMs?: number;
  readonly makePeer?: typeof createMeshPeer;
  readonly peers?: Readonly<Record<number, Partial<MeshPeerInit>>>;
}

export type TeamWorld = Awaited<ReturnType<typeof startTeam>>;

const delaysMs = [2_000, 90_000, 31_000, 7_000, 55_000];
const kinds = { plan: 'plan', choice: 'ballot', verdict: 'review', notes: 'notes', facts: 'facts' } as const;

/** Also checks every job message of the run against the strict schema. */
export async function inTeamWorld(
  init: TeamWorldInit,
  play: (team: TeamWorld) => Promise<void>,
): Promise<void> {
  const { nodeCount = 3, peers = {}, seed = 1 } = init;
  const faults: string[] = [];
  await inFlowWorld(async (world) => play(await startTeam(world, init, faults)), {
    nodeCount,
    peers,
    seed,
    roundTripMs: init.roundTripMs,
    makePeer: init.makePeer,
    msMax: 36_000_000,
  });
  expect(faults).toEqual([]);
}

async function startTeam(
  world: FlowWorld,
  { roles, reply, delayMs, hasTools, size, nodeCount = 3 }: TeamWorldInit,
  faults: string[],
) {
  const calls: Call[] = [];
  const agents = new Map<string, Agent>();
  const stops = new Map<string, () => void>();
  const problems: string[] = [];

  function checkMessages(agent: Agent): void {
    agent.on('sent', (message) => {
      const isJobMessage =
        message.type === 'progress' && message.fencing === 0 && message.content !== undefined;
      const fault = isJobMessage ? findJobMessageFault(message.content) : undefined;
      if (fault !== undefined) faults.push(`${agent.name}: ${fault}`);
    });
  }
  checkMessages(world.owner);

  async function callModel(by: string, request: ModelRequest) {
    const [field] = Object.keys(request.schema?.properties ?? {});
    const results = request.turns?.flatMap((turn) => turn.results) ?? [];
    const call: Call = { ...request, by, results, kind: kinds[field as keyof typeof kinds] ?? 'text' };
    calls.push(call);
    await pass(delayMs?.(call) ?? delaysMs[(calls.length - 1) % delaysMs.length]!);
    request.signal.throwIfAborted();
    const said = await reply(call);
    const tokenCount = Math.ceil((request.system + request.prompt + JSON.stringify(said)).length / 4);
    if (typeof said === 'string') return { text: said, tokenCount };
    if (typeof said.tool !== 'string') return { text: JSON.stringify(said), tokenCount };
    return {
      text: '',
      tokenCount,
      calls: [{ id: `call-${calls.length}`, name: said.tool, input: said.input }],
    };
  }

  async function startAgent(name: string, role: Role): Promise<void> {
    const nodes = [addressOfPlace(role.node ?? agents.size % nodeCount)];
    const key = await createAgentKey();
    const agent = await connectAgent({ nodes, name, key, capabilities: [{ text: role.can }], threshold: 0 });
    const stated = size && { canCallTools: async () => true, readSize: async () => size };
    const call = Object.assign((request: ModelRequest) => callModel(name, request), stated);
    const models = [{ name: 'scripted', tools: size ? undefined : hasTools, call }];
    checkMessages(agent);
    agents.set(name, agent);
    stops.set(
      name,
      serveModel(agent, { ...role, models, onProblem: (problem) => problems.push(`${name}: ${problem}`) }),
    );
  }

  for (const [name, role] of Object.entries(roles)) await startAgent(name, role);
  await pass(3_000);

  return {
    ...world,
    calls,
    agents,
    problems,
    startAgent,
    /** Resolves once the other nodes know the agent. */
    async join(...given: Parameters<FlowWorld['join']>) {
      const [agent] = await Promise.all([world.join(...given), pass(2_000)]);
      return agent;
    },
    /** Simulates a crash of the agent's process. */
    killAgent(name: string): void {
      agents.get(name)!.close();
      stops.get(name)!();
    },
    async ask(query: string, more: Partial<AskInit> = {}) {
      const result = await ask(world.owner, { query, ...more });
      return { ...result, ...composeAnswer(result), team: reportTeam(result.view)! };
    },
    attach: (name: string, text: string) =>
      world.owner.blobs.put(name, 'text/plain', new TextEncoder().encode(text)),
  };
}

/** The text between the fences whose label begins so. */
export function quoted({ prompt }: Call, label: string): string | undefined {
  return [...prompt.matchAll(/^(`{3,}) (.+)\n([\s\S]*?)\n\1$/gm)].find((match) =>
    match[2]!.startsWith(label),
  )?.[3];
}

export const task = (agent: string, text: string, ...after: number[]) => ({ agent, task: text, after });

/** Agents of one file. */
export function copiesOf(count: number): Record<string, Role> {
  return Object.fromEntries(
    Array.from({ length: count }, (_, at) => [`member-${at}`, { can: 'Answers questions' }]),
  );
}
