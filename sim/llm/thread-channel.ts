/**
 * Between a thread that simulates and the desk that calls models. A run is one synchronous call, so its thread sleeps
 * until the answer is there; calls that it began before go on side by side meanwhile.
 */
import { type MessagePort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import type { SimModelSettings, ThinkingAnswer, ThinkingQuestion } from './question.ts';

/** What a thread is given when it is started. */
export interface LineEnd {
  readonly port: MessagePort;
  /** Counts the answers; rung for each. */
  readonly bell: Int32Array;
}

export interface Asked {
  readonly id: string;
  /** Of the file that keeps the answer. */
  readonly path: string;
  readonly settings: SimModelSettings;
  readonly question: ThinkingQuestion;
}

export type Answered = { readonly id: string } & (ThinkingAnswer | { readonly failure: string });

export interface ThinkingLine {
  ask(asked: Asked): void;
  /** Sleeps until the question with this id is answered. */
  await(id: string): Answered;
}

/** Of this thread; `undefined` where nobody can be asked. */
export const ownLine: ThinkingLine | undefined =
  workerData !== null && typeof workerData === 'object' && 'line' in workerData
    ? openLine((workerData as { readonly line: LineEnd }).line)
    : undefined;

function openLine({ port, bell }: LineEnd): ThinkingLine {
  const answered = new Map<string, Answered>();
  return {
    ask: (asked) => port.postMessage(asked),
    await(id) {
      for (;;) {
        const rung = Atomics.load(bell, 0);
        for (let next = receiveMessageOnPort(port); next !== undefined; next = receiveMessageOnPort(port)) {
          const answer = next.message as Answered;
          answered.set(answer.id, answer);
        }
        const found = answered.get(id);
        if (found !== undefined) return found;
        Atomics.wait(bell, 0, rung);
      }
    },
  };
}
