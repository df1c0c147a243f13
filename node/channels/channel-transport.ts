/**
 * The port that carries a channel between two nodes. It uses a libp2p stream, but any ordered, reliable transport fits.
 */
import type { NodeId } from '../../protocol/brand.ts';

/** One channel's ordered, reliable link to the other node. */
export interface ChannelLine {
  /** Queues a message. The queue drains as fast as the other side reads. */
  send(text: string): void;
  /** Bytes queued and not yet sent. */
  readonly queuedBytes: number;
  /** Flushes the queue and then closes. Idempotent. */
  close(): void;
  /** End at once. Idempotent. */
  abort(reason: string): void;
}

export interface ChannelLineEvents {
  readonly onText: (text: string) => void;
  /** Called once; no text follows. */
  readonly onEnd: (reason: string) => void;
}

/** How the two nodes reach each other. */
export interface ChannelPath {
  readonly kind: 'local' | 'direct' | 'relay';
  /** The relay node, if the two nodes cannot dial each other directly. */
  readonly relay?: NodeId;
}

export interface ChannelTransport {
  /** @throws AmpError AMP-1314 when the node cannot be reached. */
  open(node: NodeId, events: ChannelLineEvents): Promise<ChannelLine>;
  /** Registers the handler for links that other nodes open. */
  serve(accept: (from: NodeId, line: ChannelLine) => ChannelLineEvents): Promise<void>;
  pathTo(node: NodeId): ChannelPath;
}
