/** Lists and answers the approvals that calls wait for. They are stored with their calls, so every node can do both. */
import { compareText } from '../../bytes.ts';
import { admitApprover, isListedApprover, readApprovers } from '../../decisions/index.ts';
import { accept, type Checked, refuse } from '../../errors.ts';
import { AnswerPage, type QueueAnswer, type QueueCall } from '../queue-call.ts';
import type { QueueWith } from '../requests.ts';
import type { CallApproval, TaskWait } from '../task-record.ts';
import type { KeyedQueue } from './keyed-queue.ts';
import { isUserQuestion } from './stored-questions.ts';

export function listApprovals(
  books: readonly KeyedQueue[],
  call: QueueCall,
  { after = '' }: QueueWith<'approvals'>,
  atMs: number,
): QueueAnswer {
  const open = findApprovals(books, call, atMs).map(({ approval }) => approval);
  const page = new AnswerPage();

  for (const approval of [...open.filter(({ id }) => id > after)].sort((a, b) => compareText(a.id, b.id))) {
    page.add(approval);
    if (page.isFull) return { items: page.items, next: approval.id };
  }
  return { items: page.items };
}

export function answerApproval(
  books: readonly KeyedQueue[],
  call: QueueCall,
  { id, ...given }: QueueWith<'approve'>,
  atMs: number,
): Checked<QueueAnswer> {
  const found = findApprovals(books, call, atMs).find(({ approval }) => approval.id === id);
  if (found === undefined) return refuse('AMP-1859', `No open approval request has the id ${id}.`, 'id');

  const { book, task, approval } = found;
  const approver = admitApprover(call.identify(), approval.opinions);
  if (!approver.ok) return approver;

  const answer = { ...given, approver: approver.value };
  if (answer.option !== undefined && !approval.options.includes(answer.option)) {
    return refuse('AMP-1855', `The options are ${approval.options.join(', ')}.`, 'option');
  }

  book.answer(task, id, answer, atMs);
  return accept({ items: [{ ...approval, answer: { ...answer, at: atMs } }] });
}

function* findApprovals(books: readonly KeyedQueue[], call: QueueCall, atMs: number) {
  for (const book of books) {
    for (const task of book.blocked) {
      const wait = task.wait!;
      for (const { timeoutMs = Infinity, options = [], ...asked } of wait.approvals) {
        if (isUserQuestion(asked)) continue;
        if (!mayDecide(call, wait) && !isNamed(call, asked.opinions)) continue;

        const why = `the key "${task.key}" of ${book.name} waits`;
        const approval: CallApproval = {
          ...asked,
          options,
          why,
          call: task.id,
          from: wait.worker,
          fromName: wait.name,
        };
        if (atMs < asked.at + timeoutMs) yield { book, task, approval };
      }
    }
  }
}

/** The worker's node always decides. Trusted machines also decide for each other, but not for a personal machine. */
function mayDecide(call: QueueCall, { node, isPersonal }: TaskWait): boolean {
  return call.node === node ? call.isNodeOperator === true : call.role === 'operator' && !isPersonal;
}

/** A skill's approvers also decide on their personal machines. An agent's token never does. */
function isNamed(call: QueueCall, opinions: unknown): boolean {
  return (
    call.isNodeOperator === true &&
    readApprovers(opinions) !== undefined &&
    isListedApprover(call.identify(), opinions)
  );
}
