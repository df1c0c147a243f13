/**
 * A simulated node's side of an agent socket: the join handshake, then messages in both directions. It has no rate limits,
 * and only the built-in tokens.
 */
import type { MeshPeer } from '../../node/runtime/mesh-peer.ts';
import {
  type AgentLink,
  type Attached,
  attachmentBytes,
  type LocalAgent,
  renderError,
} from '../../node/runtime/presence/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { toBase64Url } from '../../protocol/bytes.ts';
import { batchSeparator } from '../../protocol/connections/batch-frame.ts';
import { readAgentMessage } from '../../protocol/decode.ts';
import type { Checked, Refusal } from '../../protocol/errors.ts';
import type { JsonObject } from '../../protocol/json.ts';
import type { EdgeMessageOf } from '../../protocol/messages.ts';
import type { Attachment } from '../../protocol/records.ts';
import type { PeerWorld } from '../peers/peer-world.ts';
import type { SeenAgent, Witness } from '../peers/sim-agent.ts';
import { accessOfToken } from './simulated-tokens.ts';

export interface VirtualSessionInit {
  readonly world: PeerWorld;
  readonly witness: Witness;
  readonly peer: MeshPeer;
  /** The index of the node. */
  readonly place: number;
  readonly program: number;
  /** Sends a message to the agent. */
  send(text: string): void;
  close(reason: string): void;
}

export class VirtualSession {
  readonly #init: VirtualSessionInit;
  #join: EdgeMessageOf<'join'> = { type: 'join' };
  /** The attachment that the agent was asked to sign. */
  #proposal: Omit<Attachment, 'sig'> | undefined;
  #joined: { agent: LocalAgent; readonly seen: SeenAgent } | undefined;
  #cancelRenewal: (() => void) | undefined;

  readonly #link: AgentLink = {
    send: (text, mailId) => {
      this.#init.witness.heard?.(this.#joined!.seen, JSON.parse(text), mailId);
      this.#init.send(text);
    },
    supersede: () =>
      this.#refuse({ code: 'AMP-1209', message: 'The agent has connected again elsewhere.', path: '' }),
  };

  constructor(init: VirtualSessionInit) {
    this.#init = init;
  }

  receive(frame: string): void {
    for (const text of frame.split(batchSeparator)) this.#receiveMessage(text);
  }

  #receiveMessage(text: string): void {
    const { peer, witness } = this.#init;
    const read = readAgentMessage(text);
    const edge = read.ok && read.value.kind === 'edge' ? read.value.message : undefined;
    if (edge?.type === 'signature' && edge.request === this.#proposal?.epoch) {
      return this.#attach(peer.local.attachSovereign(this.#proposal, edge.signature));
    }
    if (this.#joined !== undefined) {
      const { agent, seen } = this.#joined;
      if (read.ok && edge === undefined) witness.said?.(seen, JSON.parse(text));
      return void peer.agents.receive(agent, text, read);
    }
    if (!read.ok) return this.#refuse(read.refusal);
    if (edge?.type !== 'join' || edge.name === undefined || edge.acknowledge !== true) {
      const message =
        'The first message to a simulated node must be a `join` with a `name` and `acknowledge: true`.';
      return this.#refuse({ code: 'AMP-1201', message, path: 'type' });
    }
    const admitted = peer.agents.admitJoin(edge);
    if (!admitted.ok) return this.#refuse(admitted.refusal);
    this.#join = edge;
    Object.assign(this.#link, { access: accessOfToken(edge.token), address: '127.0.0.1' });
    if (edge.did === undefined) this.#attach(peer.local.attachHosted(edge.name, edge.resume));
    else this.#askToSign(edge.did as Did, edge.name, edge.seq ?? 0);
  }

  /** @param hasLeft the agent closed the socket because it is done */
  end(hasLeft: boolean): void {
    const { world, place, peer } = this.#init;
    this.#cancelRenewal?.();
    if (this.#joined !== undefined && world.places[place]!.peer === peer) {
      peer.agents.disconnect(this.#joined.agent, this.#link, hasLeft);
    }
  }

  #askToSign(did: Did, name: string, seq: number): void {
    this.#proposal = this.#init.peer.local.proposeAttachment(did, name, seq);
    const bytes = toBase64Url(attachmentBytes(this.#proposal));
    this.#init.send(
      JSON.stringify({ type: 'sign_request', request: this.#proposal.epoch, purpose: 'attachment', bytes }),
    );
  }

  #attach(attached: Checked<Attached>): void {
    if (!attached.ok) return this.#refuse(attached.refusal);
    const { world, peer } = this.#init;
    const { agent } = attached.value;
    const { seq, expiresAt } = agent.attachment;
    if (!agent.isHosted) {
      const halfWayMs = world.nowMs + (expiresAt - peer.nowMs()) / 2;
      this.#cancelRenewal = world.kernel.schedule(halfWayMs, () =>
        this.#askToSign(agent.did, agent.name, seq + 1),
      );
    }
    if (this.#joined === undefined) return this.#welcome(attached.value);
    this.#joined.agent = agent;
    peer.agents.reattach(agent);
  }

  #welcome({ agent, resume }: Attached): void {
    const { world, peer, place, program, send } = this.#init;
    const { did, name, isHosted: hosted } = agent;
    const { mesh, nowMs } = world;
    const seen = { index: program, name, did, home: place, attachedAtMs: nowMs, movedAtMs: nowMs };
    this.#joined = { agent, seen };
    this.#init.witness.joined?.(seen);
    const { seq } = agent.attachment;
    send(
      JSON.stringify({
        type: 'welcome',
        did,
        name,
        node: peer.self,
        mesh,
        meshName: 'sim',
        hosted,
        resume,
        seq,
        features: peer.features,
      }),
    );
    const { capabilities, threshold, features } = this.#join;
    peer.agents.connect(agent, this.#link, {
      capabilities: capabilities as JsonObject[] | undefined,
      threshold,
      features,
    });
  }

  #refuse(refusal: Refusal): void {
    this.#init.send(renderError(refusal, undefined));
    this.#init.close(refusal.code);
  }
}
