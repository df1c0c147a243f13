/** The recorded steps of calls. They are stored under their key, so that erasing finds those whose call is gone. */
import { readStepNote, startOfInnerIds } from '../../calls/index.ts';
import { idOfState, type QueueRows } from '../queue-rows.ts';
import type { TaskPayload } from '../requests.ts';
import type { TaskRecord } from '../task-record.ts';

const stepsMark = 'steps';
const pageSize = 1_000;

const idOfSteps = ({ key, id }: TaskRecord) => `${stepsMark}${idOfState(key!)}/${id}`;

export class StepRows {
  readonly #rows: QueueRows;

  constructor(rows: QueueRows) {
    this.#rows = rows;
  }

  read(task: TaskRecord, step: string): TaskPayload {
    return this.#rows.readPayload(idOfSteps(task), `step-${step}`);
  }

  has(task: TaskRecord, step: string): boolean {
    return Object.keys(this.read(task, step)).length > 0;
  }

  /** A step keeps its first record, so a repeated request changes nothing. */
  save(task: TaskRecord, step: string, payload: TaskPayload): void {
    if (!this.has(task, step)) this.#rows.savePayload(idOfSteps(task), `step-${step}`, payload);
  }

  /** Lists a call's steps in the order of their ids. */
  *list(task: TaskRecord, after: string | undefined): Generator<TaskPayload & { readonly step: string }> {
    const prefix = `${idOfSteps(task)}/step-`;

    for (let last = after; ;) {
      const page = this.#rows.scanPayloads(prefix, last, 100);
      if (page.length === 0) return;

      for (const { rest, payload } of page) yield { step: rest, ...payload };
      last = page.at(-1)!.rest;
    }
  }

  /** Reads the steps of all calls. `after` is the `rest` of an earlier row. */
  scanAll(after: string | undefined, limit: number) {
    const page = this.#rows.scanPayloads(`${stepsMark}@`, after, limit);
    return page.map((row) => ({ ...row, call: row.rest.split('/')[1]! }));
  }

  removeScanned(rest: string, payload: TaskPayload): void {
    this.#rows.removeScanned(`${stepsMark}@${rest}`, payload);
    this.#rows.sealIfFull();
  }

  remove(task: TaskRecord, step: string): void {
    this.#rows.removePayload(idOfSteps(task), `step-${step}`);
  }

  /** The erased claims that a running call may have from another. `scanAll` finds this row, but no worker gets it. */
  readErased(task: TaskRecord): TaskPayload {
    return this.#rows.readPayload(idOfSteps(task), 'erased');
  }

  saveErased(task: TaskRecord, payload: TaskPayload): void {
    this.#rows.savePayload(idOfSteps(task), 'erased', payload);
    this.#rows.sealIfFull();
  }

  removeErased(task: TaskRecord): void {
    this.#rows.removePayload(idOfSteps(task), 'erased');
  }

  /** Keeps only the notes of the steps whose results are files. */
  removeFiles(task: TaskRecord): void {
    for (const { step, value, long } of this.list(task, undefined)) {
      if (long === undefined) continue;

      const about = readStepNote(value);
      this.remove(task, step);
      if (about) this.save(task, step, { value: JSON.stringify({ about, value: `(${long.bytes} bytes)` }) });
      this.#rows.sealIfFull();
    }
  }

  /** Returns the number of the step's inner records. */
  removeInner(task: TaskRecord, step: string): number {
    return this.#remove(`${idOfSteps(task)}/step-${startOfInnerIds(step)}`);
  }

  removeOfCall(task: TaskRecord): void {
    this.#remove(`${idOfSteps(task)}/`);
  }

  /** Without a key, removes the steps of all keys. */
  removeOfKey(key?: string): void {
    this.#remove(key === undefined ? `${stepsMark}@` : `${stepsMark}${idOfState(key)}/`);
  }

  #remove(prefix: string): number {
    let total = 0;
    for (let count = pageSize; count === pageSize;) {
      const page = this.#rows.scanPayloads(prefix, undefined, pageSize);
      for (const { rest, payload } of page) {
        this.#rows.removeScanned(`${prefix}${rest}`, payload);
        this.#rows.sealIfFull();
      }
      count = page.length;
      total += count;
    }
    return total;
  }
}
