/** Reads an agent's socket, and applies backpressure when the agent sends too fast or repeatedly exceeds a quota. */
import { setTimeout as sleep } from 'node:timers/promises';
import { batchMessagesMax, batchSeparator } from '../../protocol/connections/batch-frame.ts';
import { renderError } from '../runtime/presence/index.ts';
import { createReadBudget, type ReadBudgetInit } from './read-budget.ts';
import type { SessionSocket } from './session-socket.ts';

export interface PacedReaderInit extends ReadBudgetInit {
  readonly onMessage: (data: Buffer, isBinary: boolean) => void;
  /** @see TokenThrottle.turnOf */
  readonly turn: () => Promise<void> | undefined;
  readonly onTooFast: () => void;
}

export interface PacedReader {
  /** Suspends reading for `ms` and sends the agent the reason. No message is lost. */
  wait(ms: number, why: string): void;
  /** Pauses reading independently of `wait`. Reading resumes when neither applies. */
  pause(): void;
  resume(): void;
  /** Runs `work` now, or in the token's next slot if the token is throttled. Reading is suspended until then. */
  inTurn(work: () => void): void;
}

export function createPacedReader(socket: SessionSocket, init: PacedReaderInit): PacedReader {
  const budget = createReadBudget(init);
  /** A paused socket still emits the messages that it has already buffered. */
  const waiting: [data: Buffer, isBinary: boolean][] = [];
  let isHeld = false;
  let isPaused = false;

  function hold(until: Promise<unknown>, then?: () => void): void {
    isHeld = true;
    socket.pause();
    void until.then(() => {
      isHeld = false;
      then?.();
      goOn();
    });
  }

  function warnAgent(message: string, ms: number): void {
    const facts = { retryAfterMs: Math.ceil(ms) };
    if (budget.shouldWarn()) {
      socket.send(renderError({ code: 'AMP-1203', message, path: '' }, undefined, facts));
    }
  }

  function wait(ms: number, why: string): void {
    if (isHeld) return;
    warnAgent(why, ms);
    hold(sleep(ms, undefined, { ref: false }));
  }

  function inTurn(work: () => void): void {
    const turn = init.turn();
    if (turn === undefined) return work();
    // Do not warn before the `welcome`, where clients treat any error as a refusal and reconnect.
    if (work === handOn) {
      warnAgent(
        'Your token keeps exceeding its quotas, so its connections are throttled for a while.',
        60_000,
      );
    }
    hold(turn, work);
  }

  function handOn(): void {
    const next = waiting.shift();
    if (next === undefined) return;
    const waitMs = budget.spend(next[0].length);
    init.onMessage(...next);
    if (waitMs === 0) return;
    init.onTooFast();
    wait(waitMs, 'This client sends messages faster than the rate limit allows.');
  }

  function goOn(): void {
    while (!isHeld && waiting.length > 0) inTurn(handOn);
    if (!isHeld && !isPaused && socket.isPaused) socket.resume();
  }

  socket.on('message', (data, isBinary) => {
    for (const part of isBinary ? [data as Buffer] : splitBatch(data as Buffer)) {
      waiting.push([part, isBinary]);
    }
    goOn();
  });
  // Messages received before the close are still processed.
  socket.on('close', () => {
    while (waiting.length > 0) handOn();
  });

  return {
    wait,
    pause() {
      isPaused = true;
      socket.pause();
    },
    resume() {
      isPaused = false;
      if (!isHeld) socket.resume();
    },
    inTurn,
  };
}

/** Beyond the limit, the rest stays in one piece, which is then refused as invalid JSON. */
function splitBatch(frame: Buffer): readonly Buffer[] {
  const parts: Buffer[] = [];
  for (let rest = frame; ;) {
    const end = rest.indexOf(batchSeparator.charCodeAt(0));
    if (end < 0 || parts.length === batchMessagesMax - 1) return [...parts, rest];
    parts.push(rest.subarray(0, end));
    rest = rest.subarray(end + 1);
  }
}
