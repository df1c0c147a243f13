/** Answers approvals in the test mesh, as a person would. */
import { answerAnyApproval, listCallApprovals } from '../node/runtime/all-approvals.ts';
import type { PendingApproval } from '../node/runtime/decisions/index.ts';
import type { MeshPeer } from '../node/runtime/mesh-peer.ts';
import { readApprovers } from '../protocol/decisions/index.ts';
import { isDid } from '../protocol/identity/did.ts';
import type { PeerWorld } from '../sim/peers/peer-world.ts';

/** Returns the question, or `undefined` if nothing waits. */
export async function answerOldest(
  world: PeerWorld,
  verdict: 'approve' | 'deny',
): Promise<string | undefined> {
  const peers = world.places.flatMap(({ peer }) => peer ?? []);

  async function answer(peer: MeshPeer, { id, question, opinions }: PendingApproval) {
    const approver = readApprovers(opinions)?.find((name) => !isDid(name));
    const access = approver === undefined ? undefined : createPerson(world, approver);
    return (await answerAnyApproval(peer, id, { verdict }, access)).ok ? question : undefined;
  }

  for (const peer of peers) {
    const asked = peer.approvals.list().findLast((approval) => approval.answer === undefined);
    const question = asked && (await answer(peer, asked));
    if (question !== undefined) return question;
  }

  const stored = peers[0] && (await listCallApprovals(peers[0]));
  const oldest = stored?.ok ? stored.value.at(-1) : undefined;
  return oldest && answer(peers[0]!, oldest);
}

/** Each simulated node is its own operator, so each records the person. */
function createPerson({ agentKeys, places }: PeerWorld, name: string) {
  const did = agentKeys.create();
  for (const { peer } of places) {
    peer?.tokens.people.sign({ name, kind: 'person', keys: [{ did }], members: [] });
  }

  const key = { did, sign: (bytes: Uint8Array) => agentKeys.sign(did, bytes) };
  return { name, may: ['approve'], openKey: () => key } as const;
}
