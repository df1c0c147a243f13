/**
 * The numbers by which a subscriber detects lost messages. A node numbers what one of its agents publishes on one topic
 * (a stream). The numbers travel beside the signed messages, so every client's messages have them.
 */
import * as z from 'zod';
import * as f from '../message-fields.ts';

/** A subscription with this in its `kinds` gets positions. */
export const positionKind = 'position';

export const positionSchema = z.object({
  /** Random, so that a restarted node begins a new stream. */
  stream: f.name,
  /** The first message has 1. */
  number: z.int().min(1),
  /** The number of the first message after the latest pause. */
  burstFirst: z.int().min(1),
  /** By the clock of the publisher's node: when the stream and the burst began, and when this position was sent. */
  startedAt: f.unixMs,
  burstAt: f.unixMs,
  sentAt: f.unixMs,
});
export type TopicPosition = z.infer<typeof positionSchema>;

/** The position of a stream's last message. It reveals a loss at the end of a burst. */
export const headSchema = z.object({ from: f.did, topic: z.string().max(256), position: positionSchema });
export type TopicHead = z.infer<typeof headSchema>;

/** The streams that a node or a subscription remembers. It forgets the one that has been quiet longest. */
export const streamsMax = 10_000;
