/** A lease on one queue task that is held across calls, and renewed until the task is passed on. */
import { isPassing, newTicket } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { FileReference } from '../../../protocol/messages.ts';
import type { QueueWith } from '../../../protocol/queue/requests.ts';
import type { ReportAnswer, TaskClaimed, TaskRecord } from '../../../protocol/queue/task-record.ts';
import type { Board } from './board.ts';

type EndVerb = 'finish' | 'fail' | 'release';
type ReportFields<Verb extends EndVerb> = Omit<QueueWith<Verb>['tasks'][number], 'id' | 'fencing'>;

/** A renewal is also how a holder learns that its task was cancelled. */
const renewMsMax = 3_000;
/** One long poll. A worker notices a stop signal after this time at most. */
const pollMs = 2_000;

export class TaskLease {
  readonly id: string;
  readonly fencing: number;
  readonly #board: Board;
  readonly #ended = new AbortController();
  readonly #timer: NodeJS.Timeout;
  #step: number;
  #isRenewing = false;

  private constructor(board: Board, task: Pick<TaskClaimed, 'id' | 'fencing' | 'leaseMs'>, step = 0) {
    this.id = task.id;
    this.fencing = task.fencing;
    this.#board = board;
    this.#step = step;
    this.#timer = setInterval(
      () => void this.#renewQuietly(),
      Math.min(renewMsMax, task.leaseMs / 4),
    ).unref();
  }

  static async claim(
    board: Board,
    terms: QueueWith<'claim'>,
    ticket = newTicket(),
  ): Promise<TaskLease | undefined> {
    const [task] = (await (await board.link()).call<TaskClaimed>('claim', terms, { ticket })).items;
    return task && new TaskLease(board, task);
  }

  /** Waits for one long poll, and outlasts the loss of a node or a leader. The ticket lets a lost reply be repeated. */
  static async poll(
    board: Board,
    terms: QueueWith<'claim'>,
    signal: AbortSignal,
  ): Promise<TaskLease | undefined> {
    for (const ticket = newTicket(); !signal.aborted;) {
      try {
        return await TaskLease.claim(board, { waitMs: pollMs, ...terms }, ticket);
      } catch (error) {
        if (!isPassing(error)) throw error;
      }
    }
    return undefined;
  }

  /** Continues a lease that an earlier process with the same key obtained. */
  static resume(board: Board, { id, fencing, lease }: TaskRecord): TaskLease {
    const leaseMs = Math.max(500, lease!.untilAt - Date.now());
    return new TaskLease(board, { id, fencing, leaseMs }, lease!.step);
  }

  /** Aborts when the lease has ended: the task was passed on, cancelled, or given to another holder. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** @throws AmpError AMP-2008 when the lease has ended, like all methods below */
  renew(): Promise<void> {
    return this.#report('renew', {});
  }

  async checkpoint(value: unknown, files: readonly FileReference[]): Promise<void> {
    const payload = await (await this.#board.link()).pack(value, files);
    await this.#report('checkpoint', { step: ++this.#step, ...payload });
  }

  async end<Verb extends EndVerb>(verb: Verb, fields: ReportFields<Verb>): Promise<void> {
    await this.#report(verb, fields);
    this.drop();
  }

  /** Gives the task back if it is still held. If that fails, the lease expires by itself. */
  async releaseQuietly(): Promise<void> {
    if (!this.signal.aborted) await this.end('release', {}).catch(() => this.drop());
  }

  /** Stops the renewals and leaves the lease to run out. */
  drop(reason = 'is no longer held'): void {
    clearInterval(this.#timer);
    this.#ended.abort(new AmpError('AMP-2008', `Task ${this.id} ${reason}.`));
  }

  async #report(verb: EndVerb | 'renew' | 'checkpoint', fields: object): Promise<void> {
    this.signal.throwIfAborted();
    const tasks = [{ id: this.id, fencing: this.fencing, ...fields }];
    const { refused } = (await (await this.#board.link()).call<ReportAnswer>(verb, { tasks })).items[0]!;
    if (refused === undefined) return;
    this.drop(
      refused === 'stopped' ? 'was cancelled' : `is no longer held under the fencing number ${this.fencing}`,
    );
    throw this.signal.reason;
  }

  async #renewQuietly(): Promise<void> {
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    // A refusal aborts the signal. After any other error, the next renewal tries again.
    await this.renew().catch(() => undefined);
    this.#isRenewing = false;
  }
}
