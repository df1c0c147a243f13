/** An assistant's mail: what came and is unread, what it sent, and how far that got. */

import * as z from 'zod';
import { isOwnerReply } from '../../apps/documents/client/index.ts';
import { castVote, describeBallot, readVote, type TextBallot } from '../../apps/launch/adapters/ballots.ts';
import type { Agent, AgentStore, Delivered, Receipt } from '../../client/connection/index.ts';
import { makeId, readOwnIdentity } from '../../client/connection/index.ts';
import { callMark } from '../../protocol/calls/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Draft, FileReference } from '../../protocol/messages.ts';
import { skillMark } from '../../protocol/own-marks.ts';
import { type Credential, credentialSchema } from '../../protocol/privacy/index.ts';
import { openIntegrationRows } from '../callers/caller-records.ts';
import { keptMs } from '../callers/delegate.ts';
import { createExchange, type Received } from './exchange.ts';

export interface InboxMessage extends Received {
  readonly id: string;
  readonly from: string;
  readonly name: string | undefined;
  /** Integer Unix ms. */
  readonly at: number;
  readonly text: string;
  readonly files: readonly FileReference[];
  readonly thread: string;
  /** The own message that it answers. */
  readonly answers: string | undefined;
  /** Set for an award: the reply is the task's result. */
  readonly task: { readonly id: string; readonly fencing: number; readonly endsAt: number } | undefined;
  /** Claims related to a task, as the requester sent them. */
  readonly known?: unknown;
  /** Set for a ballot: the reply is the vote. */
  readonly ballot?: TextBallot & { readonly decision: string; readonly endsAt: number };
  /** Proves for whom the sender acts. Only assistants send it, and only they understand a notice. */
  readonly credential?: Credential | undefined;
  readonly isRead: boolean;
}

export interface SentMessage {
  readonly id: string;
  readonly to: string;
  /** The node that took it. */
  readonly node: string;
  /** The receiver's name, where the assistant used it. */
  readonly name?: string | undefined;
  /** `gone` means that the message left the outbox, but its receipt arrived while the assistant was offline. */
  readonly level: Receipt['level'] | 'gone';
  readonly reason?: string | undefined;
  readonly depth?: number;
  /** Why the receiving assistant was not woken, in its own words. */
  readonly notice?: string;
  /** Whether the assistant has seen this level. */
  readonly isShown: boolean;
}

/** `working` keeps a task open. `question` ends it without a result, and the requester's job then needs input. */
export const replyStatuses = ['done', 'working', 'question'] as const;

const levels: readonly SentMessage['level'][] = [
  'accepted',
  'stored',
  'gone',
  'dead',
  'delivered',
  'processed',
];
const messageTypes = new Set<string>([
  'question',
  'answer',
  'proposal',
  'build_on',
  'concern',
  'revise',
  'award',
]);
const taskEndTypes = new Set<string>(['result', 'failure', 'decline']);
/** The maximum stored length of a message, which exceeds a model's context window. */
const textCharsMax = 1_000_000;
const mailListedMax = 1_000;

/** Under `ext` of mail between assistants. */
const mailMark = 'amp/assistant';
const markSchema = z
  .object({ depth: z.int().min(0), credential: credentialSchema, notice: z.string().max(300) })
  .partial()
  .catch({});

export function openMessages(store: AgentStore, self: string, exchangeMax?: number) {
  const exchange = createExchange(exchangeMax);
  const inbox = openIntegrationRows<InboxMessage>(store, 'mcp-inbox', (mailItem) => mailItem.isRead);
  const sent = openIntegrationRows<SentMessage>(store, 'mcp-sent', () => true);

  // A new session knows nothing of the tasks that its predecessor read and did not finish.
  for (const message of inbox.list()) {
    if (message.isRead && (message.task?.endsAt ?? 0) > Date.now()) inbox.put({ ...message, isRead: false });
  }

  function noteReceipt({ ids, level, reason }: Pick<SentMessage, 'level' | 'reason'> & Pick<Receipt, 'ids'>) {
    for (const mailItem of ids.map(sent.get)) {
      if (mailItem !== undefined && levels.indexOf(level) > levels.indexOf(mailItem.level)) {
        sent.put({ ...mailItem, level, reason, isShown: false });
      }
    }
  }

  function find(id: string): InboxMessage {
    const mailItem = inbox.get(id);
    if (mailItem === undefined) throw new AmpError('AMP-2202', 'The inbox has no message of this id.');
    return mailItem;
  }

  /** Marks a message as read. The sender gets the `processed` receipt only now, when the model has the text. */
  function markRead(agent: Agent, id: string): void {
    const mailItem = find(id);
    if (mailItem.isRead) return;
    inbox.put({ ...mailItem, isRead: true });
    agent.confirmProcessed(id);
  }

  async function send(
    agent: Agent,
    { to, name }: Pick<SentMessage, 'to' | 'name'>,
    draft: Draft,
  ): Promise<string> {
    const { id = makeId() } = draft;
    const causes =
      draft.parent === undefined ? inbox.list().filter(({ isRead }) => isRead) : [find(draft.parent)];
    const depth = exchange.next(draft.type, causes);
    const credential = (await readOwnIdentity(agent))?.credential;
    const ext = { ...draft.ext, [mailMark]: { depth, ...(credential && { credential }) } };

    const mailItem = { id, to, name, depth, node: agent.node, isShown: true };
    // Store it before sending, because receipts and a reply may arrive together with the node's acceptance.
    sent.put({ ...mailItem, level: 'accepted' });
    return agent.send({ ...draft, id, to, ext, ttlMs: keptMs }).catch((error: unknown) => {
      sent.put({ ...mailItem, level: 'dead' });
      throw error;
    });
  }

  /** Marks a task as no longer awaited. It stays readable by its id. */
  function endTask(from: string, task: string): void {
    for (const mailItem of inbox.list()) {
      if (mailItem.from === from && mailItem.task?.id === task) {
        inbox.put({ ...mailItem, task: { ...mailItem.task, endsAt: 0 }, isRead: true });
      }
    }
  }

  return {
    inbox,
    sent,
    noteReceipt,
    find,
    markRead,
    send,
    endTask,
    exchange,
    /** Tells another assistant why its message stays unread. That is a receipt there, so it starts no turn. */
    async sendNotice(
      agent: Agent,
      { id: parent, from: to, credential }: InboxMessage,
      notice: string,
    ): Promise<void> {
      if (credential !== undefined) {
        await agent.send({ type: 'answer', to, parent, content: notice, ext: { [mailMark]: { notice } } });
      }
    },
    /** Returns false if the message is no such notice. */
    takeNotice({ from, parent = '', ext }: Delivered): boolean {
      const { notice } = markSchema.parse(ext?.[mailMark]);
      if (notice === undefined) return false;
      const mailItem = sent.get(parent);
      if (mailItem?.to === from && mailItem.level !== 'processed') {
        sent.put({ ...mailItem, notice, isShown: false });
      }
      return true;
    },
    /** The DIDs of the agents with this name that were sent a message, or that sent a message. */
    listContacts(name: string): readonly string[] {
      const named = [...sent.list(), ...inbox.list()].filter(
        (message) => message.name?.toLowerCase() === name.toLowerCase(),
      );
      return [...new Set(named.map((message) => ('to' in message ? message.to : message.from)))];
    },
    listUnread: () => inbox.list().filter((mailItem) => !mailItem.isRead),
    /**
     * Converts a delivered message to an inbox entry. Returns `undefined` for other message types and for duplicates.
     */
    read(message: Delivered): InboxMessage | undefined {
      const isForMe = message.to === self || (typeof message.to === 'object' && 'capability' in message.to);
      const { id, type, from, name, at, parent = '', thread = id, attachments: files = [] } = message;
      const about = 'task' in message ? message.task : parent;
      const answers = sent.get(about)?.to === from ? about : undefined;
      const endsOwnTask =
        answers !== undefined && (taskEndTypes.has(type) || readNotice(message) !== undefined);
      const isMessage = messageTypes.has(type) || endsOwnTask;
      if (inbox.get(id) !== undefined) return undefined;

      const guessed = answers === undefined ? exchange.guessDepth() : (sent.get(answers)!.depth ?? 0) + 1;
      const { depth = guessed, credential } = markSchema.parse(message.ext?.[mailMark]);
      const head = {
        id,
        from,
        name,
        at,
        thread,
        files,
        answers,
        depth,
        credential,
        receivedAtMs: Date.now(),
        isRead: false,
      };
      if (message.type === 'ballot' && message.record !== undefined && message.deadlineAt > Date.now()) {
        const { decision, question, options, rule, deadlineAt: endsAt } = message;
        const ballot = { decision, question, options, rule, endsAt };
        return { ...head, task: undefined, text: describeBallot(ballot), ballot };
      }
      if (!isForMe || !isMessage || isOwnerReply(message)) return undefined;
      const task =
        message.type === 'award'
          ? { id: message.task, fencing: message.fencing, endsAt: message.deadlineAt ?? at + keptMs }
          : undefined;
      return {
        ...head,
        task,
        text: withDescription(message, textOf(message)),
        known: task && message.ext?.known,
      };
    },
    /** Casts the vote that a reply to a ballot states. @throws AmpError if it names no option, or comes too late */
    async vote(agent: Agent, parent: string, reply: string): Promise<string> {
      const ballot = find(parent).ballot!;
      const vote = readVote(reply, ballot);
      markRead(agent, parent);
      await castVote(agent, ballot.decision, vote);
      return vote.choice.length === 0 ? 'You abstained.' : 'Your vote is signed and stored.';
    },
    async reply(
      agent: Agent,
      parent: string,
      content: string,
      attachments: FileReference[],
      status: (typeof replyStatuses)[number] = 'done',
    ): Promise<string> {
      const { from, thread, task } = find(parent);
      if (task !== undefined && task.endsAt < Date.now()) {
        throw new AmpError('AMP-2202', `This task has ended. To say more, send a message to ${from}.`);
      }
      markRead(agent, parent);
      const said = { parent, thread, content, attachments };
      if (task === undefined) return send(agent, { to: from }, { type: 'answer', ...said });
      const head = { ...said, task: task.id, fencing: task.fencing };
      if (status === 'working') {
        return send(agent, { to: from }, { type: 'progress', ...head, content: { notice: content } });
      }
      const result = status === 'question' ? { markdown: content, needsInput: true } : content;
      const id = await send(agent, { to: from }, { type: 'result', ...head, content: result });
      endTask(from, task.id);
      return id;
    },
    /**
     * Receipts reach only a connected sender, so after a reconnect the message states are read from the node's outbox.
     */
    async catchUp(agent: Agent): Promise<void> {
      const open = sent.list().filter(({ level, node }) => node === agent.node && levels.indexOf(level) < 2);
      if (open.length === 0) return;
      const found = await agent.askNode({ type: 'query', what: 'mail', limit: mailListedMax });
      const mail = found.items as readonly { id: string; state: string; reason?: string }[];
      for (const { id, level } of open) {
        const { state, reason } = mail.find((message) => message.id === id) ?? {};
        if (state === 'dead' || state === 'stored') noteReceipt({ ids: [id], level: state, reason });
        if (level === 'stored' && state === undefined && mail.length < mailListedMax) {
          noteReceipt({ ids: [id], level: 'gone' });
        }
      }
    },
  };
}

function readNotice(message: Delivered): string | undefined {
  const notice =
    message.type === 'progress' && typeof message.content === 'object' ? message.content.notice : undefined;
  return typeof notice === 'string' ? notice : undefined;
}

function textOf(message: Delivered): string {
  if (readNotice(message) !== undefined) return `Not finished yet: ${readNotice(message)}`;
  if (message.type === 'failure' || message.type === 'decline') return `Not done: ${message.reason}`;
  const content = ('content' in message ? message.content : undefined) ?? '';
  const text = typeof content === 'string' ? content : JSON.stringify(content, null, 1);
  const lost = text.length - textCharsMax;
  return lost > 0 ? `${text.slice(0, textCharsMax)}\n[${lost} more characters were not kept]` : text;
}

/** The input of a call by description does not say what to do with it. */
function withDescription({ ext }: Delivered, text: string): string {
  const description = ext?.[callMark] && ext[skillMark];
  return typeof description === 'string' && description !== text ? `${description}\n\n${text}` : text;
}
