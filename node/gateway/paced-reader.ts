/** Reads an agent's socket, and stops reading for a while when the agent is too fast or keeps running into a quota. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { WebSocket } from 'ws';
import { renderError } from '../runtime/presence/index.ts';
import { createReadBudget, type ReadBudgetInit } from './read-budget.ts';

export interface PacedReaderInit extends ReadBudgetInit {
  readonly onMessage: (data: Buffer, isBinary: boolean) => void;
  /** @see SlowLanes.turnOf */
  readonly turn: () => Promise<void> | undefined;
  readonly onTooFast: () => void;
}

export interface PacedReader {
  /** Hand on nothing for this long, and tell the agent why. Nothing is lost. */
  wait(ms: number, why: string): void;
  /** For another reason to stop reading; the socket is read again when neither holds. */
  pause(): void;
  resume(): void;
  /** Do this now, or when it is the turn of a slowed token; nothing is read meanwhile. */
  inTurn(work: () => void): void;
}

export function createPacedReader(socket: WebSocket, init: PacedReaderInit): PacedReader {
  const budget = createReadBudget(init);
  /** A paused socket still gives the messages of the bytes that it has read. */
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

  function tell(message: string, ms: number): void {
    const facts = { retryAfterMs: Math.ceil(ms) };
    if (budget.shouldTell())
      socket.send(renderError({ code: 'AMP-1203', message, path: '' }, undefined, facts));
  }

  function wait(ms: number, why: string): void {
    if (isHeld) return;
    tell(why, ms);
    hold(sleep(ms, undefined, { ref: false }));
  }

  function inTurn(work: () => void): void {
    const turn = init.turn();
    if (turn === undefined) return work();
    // Not before the welcome, where an error reads as a refusal and makes clients connect again.
    if (work === handOn)
      tell('Your token keeps running into quotas, and is read slowly for a while.', 60_000);
    hold(turn, work);
  }

  function handOn(): void {
    const next = waiting.shift();
    if (next === undefined) return;
    const waitMs = budget.spend(next[0].length);
    init.onMessage(...next);
    if (waitMs === 0) return;
    init.onTooFast();
    wait(waitMs, 'You send faster than this node reads.');
  }

  function goOn(): void {
    while (!isHeld && waiting.length > 0) inTurn(handOn);
    if (!isHeld && !isPaused && socket.isPaused) socket.resume();
  }

  socket.on('message', (data, isBinary) => {
    waiting.push([data as Buffer, isBinary]);
    goOn();
  });
  // What came before the close still counts.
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
