/** Follows the event logs of nodes as server-sent events, until aborted. */

import { once } from 'node:events';
import { createParser } from 'eventsource-parser';
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { request } from '../../node/local/node-client.ts';
import type { MeshEvent } from '../../node/runtime/core/index.ts';
import { isErrorNamed } from '../../protocol/errors.ts';

export interface FollowEventsInit {
  /** Start after this event of each node; -1 for all that is kept. */
  readonly since: number;
  readonly signal: AbortSignal;
  readonly onEvent: (event: MeshEvent) => void;
  /** A node stopped answering. */
  readonly onEnd?: (node: NodeAccess) => void;
}

/** Resolves when the node ends the stream or the signal ends it. */
export async function followEvents(node: NodeAccess, init: FollowEventsInit): Promise<void> {
  try {
    const response = await request(node, `/events?follow&since=${init.since}&limit=20000`, {
      signal: init.signal,
    });
    const parser = createParser({ onEvent: ({ data }) => init.onEvent(JSON.parse(data) as MeshEvent) });
    for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
      parser.feed(chunk);
      // Backpressure: stop reading while stdout is full. The node keeps the remaining events on disk.
      if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain', { signal: init.signal });
    }
  } catch (error) {
    if (init.signal.aborted) return;
    if (init.onEnd === undefined) throw error;
    // The node works, but this token may not read its events.
    if (isErrorNamed(error, 'no-right')) return;
  }
  init.onEnd?.(node);
}
