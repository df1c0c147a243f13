/** The records of a batch in `@flows`: one for each input. Its runner writes them, its owner reads them, and they go with the batch. */
import { accept, type Checked, refuse } from '../errors.ts';
import { AnswerPage, maySee, type QueueAnswer, type QueueCall } from './queue-call.ts';
import { idOfRecords, measurePayload } from './queue-rows.ts';
import type { Part, QueueStateMachine } from './queue-state.ts';
import { isBatch, type QueueWith, type TaskPayload } from './requests.ts';
import type { ReportAnswer } from './task-record.ts';

/** The fields of a record's value that the keepers read. */
interface RecordHead {
  /** A record replaces only one with a lower serial, so a request that is repeated late changes nothing. */
  readonly serial?: unknown;
  readonly state?: unknown;
  readonly output?: unknown;
}

/** The records that are examined for one reply. */
const scannedMax = 2_000;

const headOf = ({ value }: TaskPayload): RecordHead => (typeof value === 'object' && value) || {};

/** Returns `undefined` for a request that is not about records. */
export function runAboutRecords(book: QueueStateMachine, call: QueueCall): Checked<QueueAnswer> | undefined {
  const { request, agent } = call;
  if (request.do === 'history') return listRecords(book, call, request.with);
  if (request.do !== 'record') return undefined;
  return accept({ items: request.with.tasks.map((record) => saveRecord(book, record, agent)) });
}

function saveRecord(book: QueueStateMachine, record: Part<'record'>, worker: string): ReportAnswer {
  const task = book.findHeld(record, worker);
  if (task === undefined || !isBatch(task)) return book.answerLate(record, worker);

  const { rows } = book;
  const id = idOfRecords(task);
  const part = `step-${record.step}` as const;
  const earlier = rows.readPayload(id, part);
  if (Number(headOf(earlier).serial) >= Number(headOf(record).serial)) return { id: task.id };

  const replacedBytes = earlier.value === undefined ? 0 : measurePayload(earlier);
  task.storedBytes ??= (rows.readPayload(task.id, 'input').files ?? []).reduce(
    (sum, { bytes }) => sum + bytes,
    0,
  );
  task.storedBytes += measurePayload(record) - replacedBytes;

  if (earlier.long !== undefined) rows.removePayload(id, part);
  rows.savePayload(id, part, record);
  rows.sealIfFull();
  return { id: task.id };
}

function listRecords(
  book: QueueStateMachine,
  call: QueueCall,
  { id = '', after, states, isBrief, count = scannedMax }: QueueWith<'history'>,
): Checked<QueueAnswer> {
  const task = book.find(id);
  if (task === undefined || !maySee(call, task)) {
    return refuse('AMP-2002', `There is no run ${id}.`, 'with.id');
  }

  const page = new AnswerPage();
  const pageSize = Math.min(count, 100);
  let last = after;

  for (let scanned = 0; scanned < scannedMax; scanned += pageSize) {
    const rows = book.rows.scanPayloads(`${idOfRecords(task)}/step-`, last, pageSize);

    for (const { rest: step, payload } of rows) {
      const head = headOf(payload);
      if (states === undefined || states.includes(String(head.state))) {
        page.add(isBrief ? { step, value: { ...head, output: undefined } } : { step, ...payload });
      }
      if (page.isFull || page.items.length >= count) return accept({ items: page.items, next: step });
      last = step;
    }
    if (rows.length < pageSize) return accept({ items: page.items });
  }
  return accept({ items: page.items, next: last });
}
