/** Finds out for whom an agent acts, by asking its node for its credential: the protocol `/amp/<mesh>/credentials/1`. */
import type { Stream } from '@libp2p/interface';
import * as z from 'zod';
import type { Did, NodeId } from '../../protocol/brand.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';
import * as f from '../../protocol/message-fields.ts';
import { credentialSchema, type Identity } from '../../protocol/privacy/index.ts';
import type { Libp2pTransport } from '../adapters/index.ts';
import type { Access } from '../permissions/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { LocalAgent } from '../runtime/presence/index.ts';

const replySchema = z.object({
  credential: credentialSchema.optional(),
  actsForOthers: z.boolean().optional(),
});

interface Proven {
  readonly signer?: string | undefined;
  readonly actsForOthers?: boolean | undefined;
}

const rememberedMax = 4_096;
/** An agent may connect again with another token. Revoking a token, or changing a group, does not wait for this. */
const freshMs = { proven: 60_000, unknown: 1_000 };
const replyMs = 3_000;
const frameBytesMax = 2_048;

export type Senders = Awaited<ReturnType<typeof openSenders>>;

export async function openSenders(peer: MeshPeer, transport: Libp2pTransport, meshId: string) {
  const { identities } = peer.tokens;
  const protocol = `/amp/${meshId}/credentials/1`;
  /** A command may have ended by the time that its message is delivered. */
  const recent = new Map<string, { readonly agent: LocalAgent; readonly access: Access }>();
  const known = new Map<
    string,
    { readonly node: unknown; readonly proven: Promise<Proven>; untilMs: number }
  >();
  /** libp2p limits the streams of a protocol, so each node is asked about one agent at a time. */
  const turns = new Map<string, Promise<Proven>>();

  function findLocal(did: string) {
    const agent = peer.local.get(did as Did);
    return agent?.link?.access === undefined ? recent.get(did) : { agent, access: agent.link.access };
  }

  await transport.handleStream(protocol, (stream) => {
    const answer = async () => {
      const found = findLocal(f.did.parse(await readLine(stream)));
      const credential = found && identities.sign(found.agent.did, found.access);
      writeLine(stream, { credential, actsForOthers: found?.agent.actsForOthers });
      await stream.close();
    };
    answer().catch((error: Error) => stream.abort(error));
  });

  async function ask(node: NodeId, agent: Did, signal: AbortSignal): Promise<Proven> {
    signal.throwIfAborted();
    const stream = await transport.openStream(node, protocol, signal);
    try {
      writeLine(stream, agent);
      const { credential, actsForOthers } = replySchema.parse(await readLine(stream));
      return { signer: identities.verify(agent, credential), actsForOthers };
    } finally {
      if (stream.status === 'open') stream.abort(new Error('done'));
    }
  }

  async function prove(agent: Did, node: NodeId | undefined): Promise<Proven> {
    if (node === undefined || node === peer.self) {
      const found = findLocal(agent);
      return {
        signer: found && (found.access.openKey?.().did ?? peer.self),
        actsForOthers: found?.agent.actsForOthers,
      };
    }

    const signal = AbortSignal.timeout(3 * replyMs);
    // An older or unreachable node proves nothing, so its agent is in no audience.
    const turn = Promise.resolve(turns.get(node))
      .then(() => ask(node, agent, signal))
      .catch(() => ({}));
    remember(turns, node, turn);
    return turn;
  }

  return {
    noteConnection(agent: LocalAgent, access: Access): void {
      remember(recent, agent.did, { agent, access });
      known.delete(agent.did);
    },

    /** Never rejects. */
    async identify(agent: Did): Promise<Identity> {
      const node = peer.nodeOf(agent);
      let entry = known.get(agent);
      if (entry === undefined || entry.node !== node || entry.untilMs <= peer.nowMs()) {
        entry = { node, proven: prove(agent, node), untilMs: peer.nowMs() + freshMs.proven };
        remember(known, agent, entry);
      }

      const { signer, actsForOthers } = await entry.proven;
      if (signer === undefined) entry.untilMs = Math.min(entry.untilMs, peer.nowMs() + freshMs.unknown);
      return { ...identities.resolve(agent, signer, node), actsForOthers };
    },
  };
}

function remember<Value>(map: Map<string, Value>, key: string, value: Value): void {
  map.delete(key);
  map.set(key, value);
  evictOldest(map, rememberedMax);
}

export function writeLine(stream: Stream, value: unknown): void {
  stream.send(Buffer.from(`${JSON.stringify(value)}\n`));
}

export async function readLine(
  stream: Stream,
  { timeoutMs, bytesMax } = { timeoutMs: replyMs, bytesMax: frameBytesMax },
): Promise<unknown> {
  const timer = setTimeout(() => stream.abort(new Error('no reply in time')), timeoutMs);
  let text = '';
  try {
    for await (const chunk of stream) {
      text += Buffer.from(chunk.subarray()).toString('latin1');
      if (text.endsWith('\n') || text.length > bytesMax) break;
    }
    return JSON.parse(Buffer.from(text, 'latin1').toString());
  } finally {
    clearTimeout(timer);
  }
}
