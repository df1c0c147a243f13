/** Prints the timeline of the agents' node while `ampmesh agent dev` runs. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type NodeAccess, relocateNode } from '../../../node/local/local-nodes.ts';
import { followEvents } from '../../inspect/follow-events.ts';
import { createTimeline } from '../../inspect/timeline.ts';
import { note } from '../../terminal/screen.ts';

const reconnectMs = 2_000;

/** Resolves when the signal aborts, or if the token may not read events. */
export async function followTimeline(node: NodeAccess, signal: AbortSignal): Promise<void> {
  const timeline = createTimeline({
    startAtMs: Date.now(),
    write: note,
    isBrief: true,
    isColoured: process.stderr.isTTY === true && process.env.NO_COLOR === undefined,
  });
  let since = Number.MAX_SAFE_INTEGER;
  let isInterrupted = true;

  while (isInterrupted && !signal.aborted) {
    isInterrupted = false;
    // Another node must not substitute, because `since` counts the events of this one.
    await followEvents(relocateNode({ ...node, foundAmong: undefined }), {
      since,
      signal,
      onEvent(event) {
        since = event.seq;
        timeline.showEvent(event);
      },
      // The agents themselves report that their node is away.
      onEnd() {
        isInterrupted = true;
      },
    });
    await sleep(reconnectMs, undefined, { ref: false });
  }
}
