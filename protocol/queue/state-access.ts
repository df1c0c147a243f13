/**
 * A state without an audience serves trusted machines, and the person of its first worker. The leader knows who calls,
 * but only the worker knows whether the called skill has a rule of its own. So the leader marks the call, and the worker refuses it.
 */
import { isSamePerson, isTrustedMachine } from '../privacy/index.ts';
import type { QueueCall } from './queue-call.ts';
import type { QueueRows } from './queue-rows.ts';
import { flowsQueue, isStateQueue, type Outsider } from './requests.ts';
import { isStateOwner } from './state-queues.ts';
import type { QueueSettings } from './task-record.ts';

interface Book {
  readonly name: string;
  readonly rows: QueueRows;
  readonly settings: QueueSettings;
  configure(change: { isOpen?: boolean }): void;
}

/** Call it before a worker's claim. A state that release 0.12.0 has given an owner has no `isOpen`, and stays open. */
export function noteStateWorker(book: Book, call: QueueCall): void {
  if (call.request.do !== 'claim' || !isStateQueue(book.name)) return;

  const isNew = book.rows.readStateOwner() === undefined;
  if (!isNew && (book.rows.head.stateWorker !== undefined || !isStateOwner(book, call))) return;

  const { signer, person } = call.identify();
  book.rows.head.stateWorker = { signer, person };
  book.configure(isNew ? { isOpen: book.settings.isOpen ?? false } : {});
}

/**
 * Returns who adds a task, if that may keep it from a state. A workflow's runner passes on who has started the run.
 * @param stated what the caller says about that
 */
export function findOutsider(book: Book, call: QueueCall, stated?: Outsider): Outsider | undefined {
  const mayBeClosed = isStateQueue(book.name) && (isClosed(book) || book.rows.readStateOwner() === undefined);
  if (!mayBeClosed && book.name !== flowsQueue) return undefined;

  if (call.isDelegate) return undefined;

  const who = call.identify();
  if (call.role === 'operator' || isTrustedMachine(who) || isStateOwner(book, call)) return stated;
  return { signer: who.signer, person: who.person };
}

/** Returns the outsider that a task's worker must know of. */
export function showOutsider(book: Book, outsider: Outsider | undefined): Outsider | undefined {
  if (outsider === undefined || !isStateQueue(book.name)) return outsider;

  const isOwner = isSamePerson(book.rows.head.stateWorker ?? {}, { ...outsider, agent: '', groups: [] });
  return isClosed(book) && !isOwner ? outsider : undefined;
}

const isClosed = ({ settings }: Book) => settings.isOpen === false && settings.audience === undefined;
