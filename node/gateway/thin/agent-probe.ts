/**
 * Finds out whether a thin agent is frozen. Its library runs in the node, and would go on bidding and accepting calls
 * for it. While a ping is unanswered, the library gets no messages, so callers treat the agent like any frozen one.
 */
import type { WebSocket } from 'ws';

export interface AgentProbeInit {
  /** A program without threads reads nothing while its handler runs, so it is not pinged then. */
  readonly isWorking: () => boolean;
  /** The agent has answered, after `isAwake` has returned `false`. */
  readonly onAwake: () => void;
}

/** A heuristic value. The first message after such a silence waits for one round trip to the agent. */
const silenceMs = 1_000;

export function openAgentProbe(socket: WebSocket, { isWorking, onAwake }: AgentProbeInit) {
  let heardAtMs = performance.now();
  let answersPings = false;
  let isPingOpen = false;

  function noteFrame(): void {
    heardAtMs = performance.now();
    if (isPingOpen) onAwake();
    isPingOpen = false;
  }

  socket.on('message', noteFrame);
  socket.on('pong', () => {
    answersPings = true;
    noteFrame();
  });

  return {
    /** Sends a first ping. A client that never answers one is taken to be awake. */
    begin: () => socket.ping(),

    /** Pings an idle agent that has been silent, and returns `false` until it answers. */
    isAwake(): boolean {
      const isSilent = performance.now() - heardAtMs >= silenceMs;
      // A paused socket would not show the answer.
      if (!answersPings || !isSilent || socket.isPaused || isWorking()) return true;

      if (!isPingOpen) socket.ping();
      isPingOpen = true;
      return false;
    },
  };
}
