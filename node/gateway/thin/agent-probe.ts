/**
 * Finds out whether a thin agent is frozen. Its library runs in the node, and would go on bidding and accepting calls
 * for it. While a ping is unanswered, the library gets no messages, so callers treat the agent like any frozen one.
 */

import type { WebSocket } from 'ws';
import { lostAfterMs } from '../../../protocol/machines/liveness.ts';

export interface AgentProbeInit {
  /** A program without threads reads nothing while its handler runs, so its silence proves nothing then. */
  readonly isWorking: () => boolean;
  /** The agent has answered, after `isAwake` has returned `false` or while `isFrozen` was true. */
  readonly onAwake: () => void;
}

/** A heuristic value. The first message after such a silence waits for one round trip to the agent. */
const silenceMs = 1_000;
/** A working agent is pinged this often. Its silence is counted in these ticks, so that a pause of the node accuses nobody. */
const tickMs = 500;

export function openAgentProbe(socket: WebSocket, { isWorking, onAwake }: AgentProbeInit) {
  let heardAtMs = performance.now();
  let answersPings = false;
  let isPingOpen = false;
  /**
   * A `concurrent` agent reads frames while a handler runs, and a `blocking` agent does not. An agent that seemed
   * frozen, and then answers again, counts as `blocking`.
   */
  let style: 'unknown' | 'concurrent' | 'blocking' = 'unknown';
  let silentWorkMs = 0;

  const isFrozen = () => style === 'concurrent' && silentWorkMs >= lostAfterMs;

  function noteFrame(): void {
    if (isFrozen()) style = 'blocking';
    heardAtMs = performance.now();
    silentWorkMs = 0;
    if (isPingOpen) onAwake();
    isPingOpen = false;
  }

  function tick(): void {
    if (!answersPings || socket.isPaused || !isWorking()) return;

    silentWorkMs += tickMs;
    if (!isPingOpen) socket.ping();
    isPingOpen = true;
  }

  const timer = setInterval(tick, tickMs).unref();
  socket.on('close', () => clearInterval(timer));
  socket.on('message', noteFrame);
  socket.on('pong', () => {
    // A handler's reply would have come before this pong, so the agent has answered in the midst of its work.
    if (style === 'unknown' && silentWorkMs > 0) style = 'concurrent';
    answersPings = true;
    noteFrame();
  });

  return {
    /** Sends a first ping. A client that never answers one is taken to be awake. */
    begin: () => socket.ping(),

    /** An agent that has answered pings during its work has been silent in its work for as long as a lost machine. */
    isFrozen,

    /** Pings an idle agent that has been silent, and returns `false` until it answers. */
    isAwake(): boolean {
      if (isFrozen()) return false;

      const isSilent = performance.now() - heardAtMs >= silenceMs;
      // A paused socket would not show the answer.
      if (!answersPings || !isSilent || socket.isPaused || isWorking()) return true;

      if (!isPingOpen) socket.ping();
      isPingOpen = true;
      return false;
    },
  };
}
