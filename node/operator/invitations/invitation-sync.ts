/** Replicates invitations between operator nodes, and divides their uses: the protocol `/amp/<mesh>/invitations/1`. */
import { hash } from 'node:crypto';
import * as z from 'zod';
import type { NodeId } from '../../../protocol/brand.ts';
import type { Clock } from '../../../protocol/ports.ts';
import { readLine, writeLine } from '../../access/index.ts';
import type { Libp2pTransport } from '../../adapters/libp2p-transport-types.ts';
import type { MeshPeer } from '../../runtime/mesh-peer.ts';
import type { MembershipAdmin } from '../membership-admin.ts';
import { divideUses, type Invitation, invitationSchema, mergeInvitations } from './invitation-record.ts';
import type { InvitationTable } from './invitation-table.ts';

export interface InvitationSyncComponents {
  readonly peer: MeshPeer;
  readonly clock: Clock;
  readonly mesh: MembershipAdmin;
  readonly transport: Libp2pTransport;
}

const messageSchema = z.object({
  /** By id, for all invitations of the sender. */
  digests: z.record(z.string(), z.string()),
  invitations: z.array(invitationSchema),
  /** The invitations for which a machine waits at the sender. */
  needed: z.array(z.string()),
});
type Message = z.infer<typeof messageSchema>;

/** A new machine waits 15 s for its reply, which may take two exchanges. An invitation with 10,000 uses has 2 MB. */
const limits = { timeoutMs: 5_000, bytesMax: 32 * 2 ** 20 } as const;
const repeatMs = 60_000;

export async function openInvitationSync(
  { peer, clock, mesh, transport }: InvitationSyncComponents,
  table: InvitationTable,
  meshId: string,
) {
  const protocol = `/amp/${meshId}/invitations/1`;
  const { operators } = peer.tokens;
  const running = new Map<string, Promise<boolean>>();
  const queued = new Map<string, { readonly done: Promise<boolean>; readonly needed: Set<string> }>();
  const mayExchange = (node: string) => operators.has(peer.self) && operators.has(node);

  /** A recovery key is an operator without a machine. */
  const listPartners = () =>
    operators
      .list()
      .filter((node) => node !== peer.self && mayExchange(node))
      .filter((node) => mesh.nameOf(node) !== undefined || peer.peers().includes(node as NodeId));

  function compose(theirs: Message | undefined, needed: string[] = []): Message {
    const all = table.list().map(({ secret: _, ...invitation }) => invitation);
    const digests = Object.fromEntries(all.map((invitation) => [invitation.id, digestOf(invitation)]));
    const invitations = all.filter(({ id }) => theirs !== undefined && theirs.digests[id] !== digests[id]);
    return { digests, invitations, needed };
  }

  /** Uses go only to a node that has just spoken, because a lost one would never return them. */
  function apply(from: string, { invitations, needed }: Message): void {
    for (const received of invitations) {
      const known = table.find(received.id);
      const merged = mergeInvitations(known ?? received, received);
      if (known === undefined || digestOf(known) !== digestOf(merged)) table.save(merged);
    }

    for (const invitation of table.list()) {
      if (invitation.isRevoked || invitation.expiresAt <= clock.nowMs()) continue;
      const divided = divideUses(invitation, peer.self, from, needed.includes(invitation.id));
      if (divided !== invitation) table.save(divided);
    }
  }

  await transport.handleStream(protocol, (stream, from) => {
    const answer = async () => {
      if (!mayExchange(from)) throw new Error('not an operator');
      const message = messageSchema.parse(await readLine(stream, limits));
      apply(from, message);
      writeLine(stream, compose(message));
      await stream.close();
    };
    answer().catch((error: Error) => stream.abort(error));
  });

  async function call(node: string, message: Message): Promise<Message> {
    const stream = await transport.openStream(
      node as NodeId,
      protocol,
      AbortSignal.timeout(limits.timeoutMs),
    );
    try {
      writeLine(stream, message);
      return messageSchema.parse(await readLine(stream, limits));
    } finally {
      if (stream.status === 'open') stream.abort(new Error('done'));
    }
  }

  async function exchange(node: string, needed: string[]): Promise<boolean> {
    try {
      const reply = await call(node, compose(undefined, needed));
      apply(node, reply);
      const news = compose(reply, needed);
      if (news.invitations.length > 0) apply(node, await call(node, news));
      return true;
    } catch {
      // The other node is offline. The caller reports that where it matters.
      return false;
    }
  }

  /** All requests that arrive during an exchange share the next one. */
  function syncWith(node: string, neededId?: string): Promise<boolean> {
    if (!queued.has(node)) {
      const needed = new Set<string>();
      const done = Promise.resolve(running.get(node)).then(() => {
        queued.delete(node);
        return exchange(node, [...needed]);
      });
      queued.set(node, { done, needed });
      running.set(node, done);
    }

    const { done, needed } = queued.get(node)!;
    if (neededId !== undefined) needed.add(neededId);
    return done;
  }

  /** Resolves with the operator nodes that did not confirm. It never rejects. */
  async function sync(neededId?: string): Promise<string[]> {
    const partners = listPartners();
    const results = await Promise.all(partners.map((node) => syncWith(node, neededId)));
    return partners.filter((_, at) => !results[at]);
  }

  function repeat(): void {
    clock.setTimer(clock.nowMs() + repeatMs, () => {
      if (table.list().length > 0) void sync();
      repeat();
    });
  }
  repeat();
  peer.events.watch(({ kind, peer: node }) => {
    if (kind === 'operator') void sync();
    if (kind === 'peer-up' && mayExchange(String(node))) void syncWith(String(node));
  });

  return sync;
}

function digestOf({ isRevoked = false, isKept = false, uses, transfers }: Invitation): string {
  const spent = uses.map(({ node, by }) => `${node} ${by}`).sort();
  return hash('sha256', JSON.stringify([isRevoked, isKept, spent, Object.entries(transfers).sort()])).slice(
    0,
    16,
  );
}
