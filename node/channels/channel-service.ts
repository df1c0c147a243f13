/**
 * Relays direct-channel messages between local agents and links to other nodes. It checks the sender, sequence and
 * flow-control window of every message in both directions, and notifies agents of a channel's route and end. Nothing is
 * persisted.
 */
import type { Did, NodeId } from '../../protocol/brand.ts';
import {
  type ChannelEnvelope,
  type ChannelGuard,
  type ChannelMessage,
  channelLimits,
  checkPair,
  createChannelGuard,
  createReplayBuffer,
  isChannelEnvelope,
  type ReplayBuffer,
  readChannelMessage,
} from '../../protocol/channel/index.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';
import type { Checked } from '../../protocol/errors.ts';
import { type JsonObject, readJsonObject } from '../../protocol/json.ts';
import type { EventKind } from '../permissions/index.ts';
import type { SealedEnvelope } from '../runtime/core/index.ts';
import { describeMessage } from '../runtime/core/index.ts';
import type { AgentLink } from '../runtime/presence/index.ts';
import type { ChannelLine, ChannelLineEvents, ChannelPath, ChannelTransport } from './channel-transport.ts';

export interface ChannelServiceComponents {
  readonly channelTransport: ChannelTransport;
  /** Returns a local agent's connection, or `undefined` if the agent is disconnected or remote. */
  readonly linkOf: (agent: Did) => AgentLink | undefined;
  /** The node that an agent is attached to; `undefined` when that is not known. */
  readonly nodeOf: (agent: Did) => NodeId | undefined;
  readonly self: NodeId;
  /** Validates an envelope from another node: schema, timestamps and signature. */
  readonly openEnvelope: (object: JsonObject) => Checked<SealedEnvelope>;
  /** Calls back after `ms`, and returns a function that cancels the timer. @default the system timer */
  readonly setTimer?: (ms: number, callback: () => void) => () => void;
  readonly note: (event: { readonly kind: EventKind; readonly [fact: string]: unknown }) => void;
}

export interface ChannelService {
  start(): Promise<void>;
  /** Handles a channel message from a local agent. */
  followMessage(message: SealedEnvelope): void;
  /**
   * Handles a local agent's disconnection. The agent's channels wait `resumeMs` for it to return, or end now if the
   * agent left deliberately.
   */
  gone(agent: Did, hasLeft?: boolean): void;
  readonly channelCount: number;
  /** End all channels. */
  stop(): void;
}

interface Channel {
  readonly id: string;
  readonly opener: Did;
  readonly acceptor: Did;
  readonly guards: { readonly opener: ChannelGuard; readonly acceptor: ChannelGuard };
  /** The link to the remote agent's node. `undefined` while dialing, or if both agents are local. */
  line: ChannelLine | undefined;
  /** Messages queued until the link opens. Bounded, because only `open` and `close` are allowed before the reply. */
  readonly early: string[];
  /** The agent at the remote end of the link. */
  readonly remote: Did | undefined;
  /** For each local agent, the messages to replay if its connection drops. */
  readonly ends: ReadonlyMap<Did, LocalEnd>;
  /** Set if the channel was closed while a local agent was disconnected. The agent is notified when it returns. */
  closedReason: string | undefined;
}

interface LocalEnd {
  readonly words: ReplayBuffer<string>;
  /** Set while waiting for the agent to reconnect. Cancels that timeout. */
  stopWaiting: (() => void) | undefined;
}

/** Send queue limit of one link. Beyond it the remote node is too slow, and the channel is closed. */
const queuedBytesMax = 2 * 1024 * 1024;
/** Total size of the replay buffers of all channels. Beyond it, messages are not retained. A heuristic value. */
const retainedBytesMax = 64 * 1024 * 1024;
/** Number of used channel ids remembered, to prevent replay of an old `open`. */
const usedIdsMax = 8_192;

export function createChannelService(components: ChannelServiceComponents): ChannelService {
  const { channelTransport, linkOf, nodeOf, self, note } = components;
  const setTimer = components.setTimer ?? setSystemTimer;
  const channels = new Map<string, Channel>();
  /** Used channel ids, each with its end reason once the channel has ended. */
  const usedIds = new Map<string, string | undefined>();
  /** Current total size of all replay buffers. */
  let retainedBytes = 0;

  // From local agents.

  function followMessage(message: SealedEnvelope): void {
    const { envelope } = message;
    if (!isChannelEnvelope(envelope)) return;
    const channel = channels.get(envelope.channel);
    const resumeFrom = envelope.type === 'channel_open' ? envelope.resumeFrom : undefined;
    if (resumeFrom !== undefined) return resume(channel, envelope, resumeFrom);
    if (channel !== undefined) return pass(channel, envelope, message.text);
    if (envelope.type === 'channel_open') return openFromHere(envelope, message.text);
    // Late data for a channel that the other end has already closed.
    if (envelope.type === 'channel_data') {
      sendEndedEvent(envelope.from as Did, envelope.channel, 'unknown-channel');
    }
  }

  function openFromHere(envelope: ChannelEnvelope, text: string): void {
    const opener = envelope.from as Did;
    const acceptor = typeof envelope.to === 'string' ? (envelope.to as Did) : undefined;
    const refusal = acceptor === undefined ? 'no-receiver' : whyNot(envelope.channel, opener, acceptor);
    if (refusal !== undefined || acceptor === undefined) {
      return sendEndedEvent(opener, envelope.channel, refusal ?? 'no-receiver');
    }
    if (linkOf(acceptor) !== undefined) {
      const channel = keep(envelope, { opener, acceptor, remote: undefined });
      sendPathEvent(channel, { kind: 'local' });
      return pass(channel, envelope, text);
    }
    const node = nodeOf(acceptor);
    if (node === undefined || node === self) {
      return sendEndedEvent(opener, envelope.channel, node === self ? 'agent-away' : 'agent-unknown');
    }
    const channel = keep(envelope, { opener, acceptor, remote: acceptor });
    void dial(channel, node);
    pass(channel, envelope, text);
  }

  function whyNot(id: string, opener: Did, acceptor: Did): string | undefined {
    if (usedIds.has(id)) return 'id-used';
    if (opener === acceptor) return 'own-agent';
    if (channels.size >= channelLimits.channelsPerNodeMax) return 'too-many-channels';
    const count = (agent: Did) =>
      [...channels.values()].filter((channel) => channel.opener === agent || channel.acceptor === agent)
        .length;
    const most = Math.max(count(opener), count(acceptor));
    return most >= channelLimits.channelsPerAgentMax ? 'too-many-channels' : undefined;
  }

  function keep(
    envelope: ChannelEnvelope,
    parties: Pick<Channel, 'opener' | 'acceptor' | 'remote'>,
  ): Channel {
    const id = envelope.channel;
    const guards = { opener: createChannelGuard(), acceptor: createChannelGuard() };
    const local = [parties.opener, parties.acceptor].filter((agent) => agent !== parties.remote);
    const ends = new Map(
      local.map((agent): [Did, LocalEnd] => [
        agent,
        { words: createReplayBuffer<string>(), stopWaiting: undefined },
      ]),
    );
    const channel: Channel = {
      id,
      ...parties,
      guards,
      line: undefined,
      early: [],
      ends,
      closedReason: undefined,
    };
    channels.set(id, channel);
    usedIds.set(id, undefined);
    evictOldest(usedIds, usedIdsMax);
    const { opener, acceptor } = parties;
    note({ ...describeMessage(envelope), kind: 'channel-opened', channel: id, from: opener, to: acceptor });
    return channel;
  }

  async function dial(channel: Channel, node: NodeId): Promise<void> {
    try {
      const line = await channelTransport.open(node, eventsOf(channel));
      if (channels.get(channel.id) !== channel) return line.abort('ended');
      channel.line = line;
      sendPathEvent(channel, channelTransport.pathTo(node));
      for (const text of channel.early.splice(0)) line.send(text);
    } catch (error) {
      end(channel, 'node-unreachable', error instanceof Error ? error.message.slice(0, 200) : undefined);
    }
  }

  // The following code applies to both directions.

  /** Validates a message from one end of the channel and forwards it to the other. */
  function pass(channel: Channel, envelope: ChannelEnvelope, text: string): void {
    const from = envelope.from as Did;
    const isOpener = from === channel.opener;
    if (!isOpener && from !== channel.acceptor) return sendEndedEvent(from, channel.id, 'not-yours');
    if (channel.closedReason !== undefined) return;
    const { opener, acceptor } = channel.guards;
    const said = readChannelMessage(envelope);
    const senderGuard = isOpener ? opener : acceptor;
    const receiverGuard = isOpener ? acceptor : opener;
    const fault = checkPair(senderGuard, receiverGuard, said);
    if (fault !== undefined) return end(channel, fault);
    const receiver = isOpener ? channel.acceptor : channel.opener;
    trimReplayBuffer(channel, from);
    if (receiver === channel.remote) sendOn(channel, text);
    else if (!handTo(channel, receiver, said, text)) return;
    if (said.word === 'close') closed(channel, receiver, said.reason);
  }

  /** Trims an agent's replay buffer. The credit that the agent granted shows how much it has consumed. */
  function trimReplayBuffer(channel: Channel, from: Did): void {
    const other = from === channel.opener ? channel.guards.acceptor : channel.guards.opener;
    const words = channel.ends.get(from)?.words;
    const before = words?.bytes ?? 0;
    words?.consumed(other.consumedBytes);
    retainedBytes -= before - (words?.bytes ?? 0);
  }

  /** Delivers or buffers a message for a local agent. Returns false if a full buffer ended the channel. */
  function handTo(channel: Channel, receiver: Did, said: ChannelMessage, text: string): boolean {
    const local = channel.ends.get(receiver);
    if (local === undefined) return true;
    const isAway = local.stopWaiting !== undefined;
    const isTooMuch = retainedBytes + text.length > retainedBytesMax;
    if (isAway && (isTooMuch || local.words.isFull(text.length))) {
      end(channel, 'away-too-long');
      return false;
    }
    // If the buffers are full, the channel continues but cannot be resumed from this point.
    const before = local.words.bytes;
    if (isTooMuch) local.words.clear();
    else local.words.keep(said, text, text.length);
    retainedBytes += local.words.bytes - before;
    if (!isAway) linkOf(receiver)?.send(text);
    return true;
  }

  /** Handles a close. For a disconnected agent the channel is retained, so that it still gets the final messages. */
  function closed(channel: Channel, receiver: Did, reason: string): void {
    if (channel.ends.get(receiver)?.stopWaiting === undefined) return forget(channel, reason);
    channel.closedReason = reason;
    channel.line?.close();
  }

  /**
   * Resumes a channel for a reconnected agent: replays missed messages and reports where its own resends must start.
   */
  function resume(channel: Channel | undefined, envelope: ChannelEnvelope, resumeFrom: number): void {
    const from = envelope.from as Did;
    const local = channel?.ends.get(from);
    if (channel === undefined || local === undefined) {
      return sendEndedEvent(from, envelope.channel, usedIds.get(envelope.channel) ?? 'unknown-channel');
    }
    const words = local.words.from(resumeFrom);
    if (words === undefined) return end(channel, 'words-lost');
    local.stopWaiting?.();
    local.stopWaiting = undefined;
    const own = from === channel.opener ? channel.guards.opener : channel.guards.acceptor;
    sendEvent(from, channel.id, { state: 'resumed', nextSeq: own.nextSeq });
    note({ kind: 'channel-resumed', channel: channel.id, agent: from, wordCount: words.length });
    for (const text of words) linkOf(from)?.send(text);
    if (channel.closedReason !== undefined) forget(channel, channel.closedReason);
  }

  /** Buffers messages for a disconnected agent until it returns or `resumeMs` passes. */
  function waitFor(channel: Channel, agent: Did): void {
    const local = channel.ends.get(agent);
    if (local === undefined || local.stopWaiting !== undefined) return;
    local.stopWaiting = setTimer(channelLimits.resumeMs, () => {
      const reason = channel.closedReason;
      if (reason === undefined) end(channel, 'agent-gone');
      else forget(channel, reason);
    });
  }

  function sendOn(channel: Channel, text: string): void {
    if (channel.line === undefined) return void channel.early.push(text);
    channel.line.send(text);
    if (channel.line.queuedBytes > queuedBytesMax) end(channel, 'slow-carrier');
  }

  // From other nodes.

  function accept(from: NodeId, line: ChannelLine): ChannelLineEvents {
    let channel: Channel | undefined;
    let events: ChannelLineEvents | undefined;
    return {
      onText(text) {
        if (events !== undefined) return events.onText(text);
        channel = openFromThere(from, line, text);
        if (channel !== undefined) events = eventsOf(channel);
      },
      onEnd: (reason) => events?.onEnd(reason),
    };
  }

  function openFromThere(from: NodeId, line: ChannelLine, text: string): Channel | undefined {
    const message = readChannelText(text);
    const refuse = (reason: string): undefined => {
      line.send(JSON.stringify({ ended: reason }));
      line.close();
    };
    if (message === undefined || message.envelope.type !== 'channel_open') return refuse('not-open');
    const { envelope } = message;
    const opener = envelope.from as Did;
    const acceptor = envelope.to as Did;
    if (typeof acceptor !== 'string' || linkOf(acceptor) === undefined) return refuse('agent-away');
    const reason = whyNot(envelope.channel, opener, acceptor);
    if (reason !== undefined) return refuse(reason);
    const channel = keep(envelope, { opener, acceptor, remote: opener });
    channel.line = line;
    sendPathEvent(channel, channelTransport.pathTo(from));
    pass(channel, envelope, message.text);
    return channel;
  }

  function eventsOf(channel: Channel): ChannelLineEvents {
    return {
      onText: (text) => receiveText(channel, text),
      onEnd: (reason) => {
        if (channel.closedReason === undefined) end(channel, reason);
      },
    };
  }

  function receiveText(channel: Channel, text: string): void {
    if (channels.get(channel.id) !== channel) return;
    const message = readChannelText(text);
    if (message === undefined) return end(channel, readEnded(text) ?? 'bad-word');
    const { envelope } = message;
    // A link carries exactly one channel, and only messages signed by the remote agent.
    if (envelope.channel !== channel.id || envelope.from !== channel.remote) return end(channel, 'bad-word');
    pass(channel, envelope, message.text);
  }

  function readChannelText(
    text: string,
  ): { readonly envelope: ChannelEnvelope & SealedEnvelope['envelope']; readonly text: string } | undefined {
    const object = readJsonObject(text);
    const opened = object.ok && 'type' in object.value ? components.openEnvelope(object.value) : undefined;
    if (opened?.ok !== true || !isChannelEnvelope(opened.value.envelope)) return undefined;
    return { envelope: opened.value.envelope as never, text: opened.value.text };
  }

  // Closing.

  /** Aborts a channel and notifies both agents. A remote agent is notified through its node. */
  function end(channel: Channel, reason: string, detail?: string): void {
    if (channels.get(channel.id) !== channel) return;
    for (const agent of [channel.opener, channel.acceptor]) {
      if (agent !== channel.remote) sendEndedEvent(agent, channel.id, reason, detail);
    }
    channel.line?.send(JSON.stringify({ ended: reason }));
    forget(channel, reason);
  }

  function forget(channel: Channel, reason: string): void {
    channels.delete(channel.id);
    if (usedIds.has(channel.id)) usedIds.set(channel.id, reason);
    for (const local of channel.ends.values()) {
      local.stopWaiting?.();
      retainedBytes -= local.words.bytes;
    }
    channel.line?.close();
    note({ kind: 'channel-ended', channel: channel.id, reason });
  }

  function sendPathEvent(channel: Channel, path: ChannelPath): void {
    for (const agent of [channel.opener, channel.acceptor]) {
      if (agent !== channel.remote) {
        sendEvent(agent, channel.id, { state: 'path', path: path.kind, relay: path.relay });
      }
    }
  }

  function sendEndedEvent(agent: Did, channel: string, reason: string, detail?: string): void {
    sendEvent(agent, channel, { state: 'ended', reason, detail });
  }

  function sendEvent(agent: Did, channel: string, facts: Readonly<Record<string, unknown>>): void {
    linkOf(agent)?.send(
      JSON.stringify({
        type: 'event',
        subscription: `channel:${channel}`,
        event: { kind: 'channel', channel, ...facts },
      }),
    );
  }

  return {
    start: () => channelTransport.serve(accept),
    followMessage,
    gone(agent, hasLeft = false) {
      for (const channel of [...channels.values()]) {
        if (!channel.ends.has(agent)) continue;
        const isOpen = channel.guards.opener.isOpen && channel.guards.acceptor.isOpen;
        if (isOpen && !hasLeft) waitFor(channel, agent);
        else end(channel, 'agent-gone');
      }
    },
    get channelCount() {
      return channels.size;
    },
    stop() {
      for (const channel of [...channels.values()]) end(channel, 'node-stopping');
    },
  };
}

function setSystemTimer(ms: number, callback: () => void): () => void {
  const timer = setTimeout(callback, ms);
  return () => clearTimeout(timer);
}

/** Returns the reason if the text is the remote node's own end-of-channel notice, and not an agent's message. */
function readEnded(text: string): string | undefined {
  const object = readJsonObject(text);
  const ended = object.ok ? object.value.ended : undefined;
  return typeof ended === 'string' ? ended.slice(0, 64) : undefined;
}
