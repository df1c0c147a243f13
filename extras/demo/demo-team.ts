/** The demo's team: three owners of documents that disagree. With a local model server they are LLM agents. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { findOwners } from '../../apps/documents/client/index.ts';
import type { AgentKind } from '../../apps/host/agent-kind.ts';
import { createShareKind } from '../../apps/launch/folder/share-kind.ts';
import { openModelKind } from '../../apps/launch/yaml/llm-agent-kind.ts';
import { addModelAdvice, findLocalModel } from '../../apps/llm/agent-file/local-model.ts';
import { type Agent, connectAgent, createAgentKey, createMemoryStore } from '../../client.ts';
import type { NodeAccess } from '../../node/local/local-nodes.ts';

export const teamQuestion = 'How many vacation days a year do I get?';

export interface DemoInit {
  readonly out: string;
  readonly isJson: boolean;
  /** Resolves when the demo is to end. Without it, the demo ends after its answer. */
  readonly stopped: Promise<void> | undefined;
}

export interface DemoTeam {
  /** Set when the members have an LLM. */
  readonly vote: number | undefined;
  stop(): Promise<void>;
}

const examples = fileURLToPath(new URL('../../examples/team', import.meta.url));
const names = ['handbook', 'payroll', 'law'];
/** Announcements travel by gossip, which has no event for "known everywhere". */
const announced = { everyMs: 200, timesMax: 150 } as const;

export async function startDemoTeam(
  nodes: readonly NodeAccess[],
  folder: string,
  say: (line: string) => void,
): Promise<DemoTeam> {
  const model = await findLocalModel();
  say(
    model === undefined
      ? `\nNo local LLM was found, so ${names.length} document owners join without one, and the answer is their cited passages.\n${addModelAdvice}`
      : `\n${names.length} agents with documents join. They use the local model ${model.name} at ${model.url}.`,
  );
  const kinds = await Promise.all(
    names.map((name) =>
      model === undefined
        ? createShareKind(name, { folder: join(examples, name), share: 'passages' })
        : openModelKind(join(examples, `${name}.yaml`), say),
    ),
  );
  const stop = await hostAgents(kinds, {
    nodes,
    folder,
    say,
    question: teamQuestion,
    ownerCount: names.length,
  });
  return { vote: model && names.length, stop };
}

interface HostInit {
  readonly nodes: readonly NodeAccess[];
  readonly folder: string;
  readonly say: (line: string) => void;
  /** The agents are ready when each can rank the other owners for this question. */
  readonly question: string;
  readonly ownerCount: number;
}

/** Runs the agents in this process, in turn on each node. Returns a function that stops them. */
export async function hostAgents(
  kinds: readonly AgentKind[],
  { nodes, folder, say, question, ownerCount }: HostInit,
) {
  const endings: (() => unknown)[] = [];
  const agents: Agent[] = [];
  for (const [at, kind] of kinds.entries()) {
    const { name, capabilities, threshold } = kind;
    const turns = [...nodes.slice(at % nodes.length), ...nodes.slice(0, at % nodes.length)];
    const agent = await connectAgent({
      name,
      capabilities,
      key: await createAgentKey(),
      ...(threshold !== undefined && { threshold }),
      nodes: turns.map(({ agentUrl: url, token }) => ({ url, token })),
    });
    const own = join(folder, name);
    mkdirSync(own, { recursive: true });
    const warn = (line: string) => say(`${name}: ${line}`);
    const ignore = () => undefined;
    endings.push(
      kind.serve({ agent, store: createMemoryStore(), folder: own, note: ignore, warn, onDrain: ignore }),
      () => agent.close(),
      () => kind.close?.(),
    );
    agents.push(agent);
  }
  const knowsOthers = async (agent: Agent) =>
    (await findOwners(agent, question)).filter(({ similarity }) => similarity > 0).length >= ownerCount - 1;
  for (
    let count = 0;
    count < announced.timesMax && (await Promise.all(agents.map(knowsOthers))).includes(false);
    count += 1
  ) {
    await pause(announced.everyMs);
  }
  return async () => {
    for (const end of endings) await end();
  };
}
