/** What the tests of rights set up on running nodes: commands as people type them, and a space with members. */
import { vi } from 'vitest';
import { main } from '../../../cli/main.ts';
import { followSpace } from '../../../client/space/index.ts';
import { type Agent, connectSpace, type Space } from '../../../client.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import { type NodesInProcess, until, untilKnown } from '../../harness/nodes.ts';

/** Run `ampmesh` in this process against one node, and answer with all that it printed. One at a time. */
export async function runCommand(
  { agentUrl, token }: Pick<RunningNode, 'agentUrl' | 'token'>,
  ...args: readonly string[]
): Promise<{ readonly code: number; readonly text: string }> {
  let text = '';
  const keep = (chunk: unknown, onWritten?: unknown): boolean => {
    text += String(chunk);
    if (typeof onWritten === 'function') onWritten();
    return true;
  };
  const spies = [
    vi.spyOn(process.stdout, 'write').mockImplementation(keep),
    vi.spyOn(process.stderr, 'write').mockImplementation(keep),
    vi.spyOn(process.stdout, 'on').mockReturnThis(),
  ];
  try {
    await main([...args, '--node', agentUrl, `--token=${token}`]);
    return { code: Number(process.exitCode ?? 0), text };
  } finally {
    process.exitCode = undefined;
    for (const spy of spies) spy.mockRestore();
  }
}

/** The space that the agent is invited to next, once it is a member. It accepts later invitations too. */
export async function acceptInvitation(agent: Agent): Promise<Space> {
  const space = await new Promise<Space>((resolve) =>
    agent.on('message', ({ type, id, from, space: about = '' }) => {
      if (type !== 'invite') return;
      resolve(followSpace(agent, about));
      void agent.send({ type: 'accept', to: from, space: about, invitation: id });
    }),
  );
  await until(() => space.members().includes(agent.did));
  return space;
}

/** One space as each of the agents sees it; the first owns it. */
export async function meetInSpace<Team extends readonly [Agent, ...Agent[]]>(...team: Team) {
  const [owner, ...others] = team;
  await Promise.all(team.map((agent) => untilKnown(agent, team)));
  const joining = others.map(acceptInvitation);
  const { space } = await connectSpace(
    owner,
    others.map(({ did }) => did),
    { goal: 'Plan the fair', acceptMs: 30_000 },
  );
  const views = [space, ...(await Promise.all(joining))];
  await until(() => views.every((view) => view.members().length === team.length));
  return views as { [At in keyof Team]: Space };
}

export function proposalsIn(space: Space): readonly unknown[] {
  return space.entries().flatMap((entry) => (entry.type === 'proposal' ? [entry.content] : []));
}

/** Starts more nodes and waits until each receives gossip from all others. */
export async function startConnected(mesh: NodesInProcess, count: number): Promise<readonly RunningNode[]> {
  const { nodes } = await mesh.startSome(count);
  const gossips = nodes.map(({ transport }) => transport.libp2p.services.pubsub);
  await until(() =>
    gossips.every((gossip) =>
      gossip.getTopics().every((topic) => gossip.getSubscribers(topic).length === nodes.length - 1),
    ),
  );
  return nodes;
}
