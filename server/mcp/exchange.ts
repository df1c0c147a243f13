/**
 * Holds an exchange that runs on without a person. Each message carries its depth: one more than that of the mail which
 * led to it. So a ring of any size reaches the limit, just as two assistants do.
 */
import { AmpError } from '../../protocol/errors.ts';

export interface Received {
  readonly depth?: number | undefined;
  /** By this machine's clock. */
  readonly receivedAtMs?: number | undefined;
}

/** Eight questions with their answers. */
const depthMaxDefault = 16;
/** Without hooks, a pause is the only sign of a person. */
const pauseMs = 5 * 60_000;

export function createExchange(depthMax = depthMaxDefault) {
  let personAtMs: number | undefined;
  let lastStarted: Received = {};

  function depthOf({ depth = 0, receivedAtMs = 0 }: Received): number {
    return receivedAtMs > (personAtMs ?? Date.now() - pauseMs) ? depth : 0;
  }

  return {
    notePerson(): void {
      personAtMs = Date.now();
    },

    /**
     * The depth of mail from an agent that does not count depths. Such mail may have been caused by the last
     * message that was no reply.
     */
    guessDepth: () => depthOf(lastStarted) + 1,

    /** The depth of a new message. @throws AmpError AMP-2203 if it is held */
    next(type: string, causes: readonly Received[]): number {
      const depth = Math.max(0, ...causes.map(depthOf)) + 1;
      // A client without hooks may be a program that sends tasks one after another.
      if (type === 'award' && personAtMs === undefined) return 0;
      // The sender of a task waits for its result.
      if (type === 'result' || type === 'progress') return depth;

      if (depth > depthMax) {
        const when =
          personAtMs === undefined ? 'after a pause of five minutes' : 'once your user has written to you';
        const what = `This message was held, and not sent: assistants have exchanged ${depthMax} messages in a row without a person.`;
        throw new AmpError(
          'AMP-2203',
          what,
          { isHeld: true },
          undefined,
          `Stop, and tell your user. You can send it ${when}.`,
        );
      }

      if (type !== 'answer') lastStarted = { depth, receivedAtMs: Date.now() };
      return depth;
    },
  };
}
