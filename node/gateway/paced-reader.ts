/** Reads an agent's socket, and stops reading for a while when the agent is too fast or keeps running into a quota. */
import type { WebSocket } from 'ws';
import { renderError } from '../runtime/whereabouts/index.ts';
import { createReadBudget, type ReadBudgetInit } from './read-budget.ts';

export interface PacedReaderInit extends ReadBudgetInit {
  readonly onMessage: (data: Buffer, isBinary: boolean) => void;
  readonly onTooFast: () => void;
}

export interface PacedReader {
  /** Hand on nothing for this long, and tell the agent why. Nothing is lost. */
  wait(ms: number, why: string): void;
  /** For another reason to stop reading; the socket is read again when neither holds. */
  pause(): void;
  resume(): void;
  /** The socket has closed: hand on what had come. */
  finish(): void;
}

export function createPacedReader(socket: WebSocket, init: PacedReaderInit): PacedReader {
  const budget = createReadBudget(init);
  /** A paused socket still gives the messages of the bytes that it has read. */
  const waiting: [data: Buffer, isBinary: boolean][] = [];
  let timer: NodeJS.Timeout | undefined;
  let isPaused = false;

  function wait(ms: number, message: string): void {
    if (timer !== undefined || socket.readyState !== socket.OPEN) return;
    if (budget.shouldTell())
      socket.send(
        renderError({ code: 'AMP-1203', message, path: '' }, undefined, { retryAfterMs: Math.ceil(ms) }),
      );
    socket.pause();
    timer = setTimeout(goOn, ms);
  }

  function handOn(data: Buffer, isBinary: boolean): void {
    const waitMs = budget.spend(data.length);
    init.onMessage(data, isBinary);
    if (waitMs === 0) return;
    init.onTooFast();
    wait(waitMs, 'You send faster than this node reads.');
  }

  function goOn(): void {
    clearTimeout(timer);
    timer = undefined;
    while (timer === undefined && waiting.length > 0) handOn(...waiting.shift()!);
    if (timer === undefined && !isPaused) socket.resume();
  }

  socket.on('message', (data, isBinary) => {
    if (timer === undefined) handOn(data as Buffer, isBinary);
    else waiting.push([data as Buffer, isBinary]);
  });

  return {
    wait,
    pause() {
      isPaused = true;
      socket.pause();
    },
    resume() {
      isPaused = false;
      if (timer === undefined) socket.resume();
    },
    finish: goOn,
  };
}
