/**
 * A run that waits for a person holds no place at its runner. If it has no approval slot either, it is parked: it closes
 * its connection and keeps only its lease. A note, its timeout or a free slot then makes a runner replay it.
 */
import { sleep } from '../../../client/internal.ts';
import type { QueuedTask } from '../../../client/queue/index.ts';
import type { Flow } from '../definition/flow-fields.ts';
import { ApprovalSlots } from './approval-slots.ts';
import type { FlowJournal } from './flow-journal.ts';
import type { PersonWait } from './run-context.ts';

type FreeDuring = <Value>(wait: () => Promise<Value>) => Promise<Value>;
type RunTask = Pick<QueuedTask, 'id' | 'signal' | 'notes' | 'onNotes'>;

/** The state that all runs of one runner share. */
export interface WaitingRuns {
  readonly slots: ApprovalSlots;
  /** Lets the runner claim another run during a wait. */
  readonly freeDuring: FreeDuring;
  /** The runs that have given up their place, but not their connection. */
  connectedCount: number;
}

/** A node has 1,000 connections. A further waiting run keeps its place until it is parked. */
const connectedMax = 384;

export function createWaitingRuns(freeDuring: FreeDuring): WaitingRuns {
  return { slots: new ApprovalSlots(), freeDuring, connectedCount: 0 };
}

/** The waits of one run. */
export class PersonWaits {
  readonly #runs: WaitingRuns;
  readonly #task: RunTask;
  readonly #open = new Set<PersonWait>();
  #regainPlace: (() => void) | undefined;
  #review = (): void => undefined;
  #parked: { readonly untilMs: number; readonly note: number | undefined } | undefined;

  constructor(runs: WaitingRuns, task: RunTask) {
    this.#runs = runs;
    this.#task = task;
  }

  get isParked(): boolean {
    return this.#parked !== undefined;
  }

  /** Calls `ask` when the run has a slot. Until then, the question is only in its journal. */
  async inTurn<Value>(wait: PersonWait, ask: () => Promise<Value>): Promise<Value> {
    const { slots } = this.#runs;
    if (!slots.hasRoomFor(this.#task.id)) wait.onDeferred();
    this.#open.add(wait);
    this.#freePlace();
    this.#review();

    try {
      return await slots.use(this.#task.id, wait.signal, () => {
        this.#freePlace();
        return ask();
      });
    } finally {
      this.#open.delete(wait);
      if (this.#open.size === 0) this.#regainPlace?.();
    }
  }

  /** From now on, `disconnect` is called once the run only waits, and has no slot. */
  allowParking(flow: Flow, journal: FlowJournal, disconnect: () => void): void {
    const parkIfIdle = async () => {
      const entryCount = journal.entries.length;
      const note = this.#latestNote;
      await journal.kept();
      // Steps whose turn has come begin first.
      await sleep(0);

      const hasChanged = journal.entries.length > entryCount;
      if (hasChanged || this.isParked || !this.#needsSlot || !this.#isIdle(flow, journal)) return;
      this.#parked = { untilMs: Math.min(...[...this.#open].map(({ untilMs }) => untilMs)), note };
      disconnect();
    };

    // If the journal cannot be saved, the run's own steps report that.
    this.#review = () => void (this.#needsSlot && Promise.allSettled([parkIfIdle()]));
    journal.onEntry(this.#review);
  }

  /** Resolves when a parked run should be replayed. */
  async awaitWakeUp(): Promise<void> {
    if (this.#parked === undefined || this.#parked.note !== this.#latestNote) return;
    const { untilMs } = this.#parked;
    const { slots, freeDuring } = this.#runs;

    const listen = (wake: () => void) => {
      this.#task.onNotes(wake);
      return slots.onFree(wake);
    };
    if (slots.hasRoomFor(this.#task.id)) return;
    await freeDuring(() => sleep(untilMs + 1 - Date.now(), this.#task.signal, listen));
  }

  get #latestNote(): number | undefined {
    return this.#task.notes().at(-1)?.number;
  }

  get #needsSlot(): boolean {
    return this.#open.size > 0 && !this.#runs.slots.hasRoomFor(this.#task.id);
  }

  /** Parking is like the loss of a runner. It delays nothing if no task is open, and each open step needs its person. */
  #isIdle(flow: Flow, journal: FlowJournal): boolean {
    const hasEnded = (key: string) =>
      (journal.find('answered', key) ?? journal.find('failed', key)) !== undefined;
    if (!journal.list('given').every(({ key }) => hasEnded(key))) return false;

    const isDone = (name: string) => journal.find('step', name) !== undefined;
    const waitingSteps = new Set([...this.#open].map(({ step }) => step.split('/')[0]));
    return flow.steps
      .filter(({ name }) => !isDone(name) && [...flow.earlier.get(name)!].every(isDone))
      .every(({ name }) => waitingSteps.has(name));
  }

  #freePlace(): void {
    const runs = this.#runs;
    if (this.#regainPlace !== undefined || runs.connectedCount >= connectedMax) return;

    const { promise, resolve } = Promise.withResolvers<void>();
    runs.connectedCount += 1;
    this.#regainPlace = () => {
      this.#regainPlace = undefined;
      runs.connectedCount -= 1;
      resolve();
    };
    void runs.freeDuring(() => promise);
  }
}
