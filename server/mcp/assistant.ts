/** One assistant's state in the mesh: its address, inbox, jobs and capabilities. It outlives MCP connections. */
import { EventEmitter } from 'node:events';
import type { Agent, Delivered, DeliveredOf } from '../../client/connection/index.ts';
import { answerInvitation, isPlainInvitation } from '../../client/decisions/index.ts';
import { findOwnSkills, isFittingAsk, offerPlainly, plainConfidence } from '../../client/work/index.ts';
import { BoundedSet } from '../../protocol/collections/bounded.ts';
import { type IntegrationCaller, openDelegate } from '../callers/delegate.ts';
import { openAnnouncements } from './announcements.ts';
import { type AssistantJob, openAskedJobs } from './asked-jobs.ts';
import { openConnectionLabel } from './connection-label.ts';
import { type InboxMessage, openMessages } from './mailbox.ts';
import { watchOwnQuestions } from './own-questions.ts';
import { nameInFullList, nameInShortList } from './short-list.ts';

export type Assistant = ReturnType<typeof openAssistant>;

export type Sender = Pick<InboxMessage, 'from' | 'credential'>;

/** Knows whether the model will see new mail. */
export interface Listener {
  canHear(sender: Sender): Promise<boolean>;
  /** Returns why the message stays unread for now. */
  deliver?(mail: InboxMessage): Promise<string | undefined>;
}

export interface AssistantInit {
  readonly exchangeMax?: number | undefined;
  /** The assistant's server lists only a few tools, plus one tool that calls the rest. */
  readonly hasShortList?: boolean;
  /** The assistant's owner states that its model runs on the team's machines. */
  readonly isLocal?: boolean;
  /** The assistant makes no offer for such a request. */
  isAnsweredByNotes?(agent: Agent, query: string): Promise<boolean>;
}

/** A task assigned to the assistant is declined if it stays unread for this long. */
const unreadMsMax = 90_000;
/** An assistant that has called a tool within this time is taken to be at work. */
export const listeningMs = unreadMsMax;
const offersMax = 256;

export function openAssistant(caller: IntegrationCaller, init: AssistantInit = {}) {
  const news = new EventEmitter<{
    message: [InboxMessage];
    job: [AssistantJob];
    progress: [job: string, line: string];
    change: [];
  }>().setMaxListeners(0);
  const messages = openMessages(caller.store, caller.key.did, init.exchangeMax);
  const announcements = openAnnouncements(caller.store, (act): void => delegate.meanwhile(act));
  let calledAtMs = Date.now();
  let readerCount = 0;
  let listener: Listener = { canHear: async () => Date.now() - calledAtMs < listeningMs };
  /** The questions and task ids for which an offer was sent. */
  const offered = new BoundedSet<string>(offersMax);
  const declaration = { isHosted: init.isLocal !== true };
  const delegate = openDelegate(caller, {
    declaration,
    chooser: 'llm',
    capabilities: announcements.list,
    // Nodes route broadcasts without the embedding model, so take all, and let a search decide.
    threshold: 0,
    onMessage,
    onReceipt(receipt) {
      messages.noteReceipt(receipt);
      news.emit('change');
    },
  });
  delegate.meanwhile(messages.catchUp);
  const jobs = openAskedJobs(
    caller,
    delegate,
    (job) => {
      news.emit('job', job);
      news.emit('change');
    },
    (job, line) => news.emit('progress', job, line),
  );
  const isOwnQuestion = watchOwnQuestions(jobs.listRunning);

  function onMessage(message: Delivered): void {
    if (message.type === 'broadcast' && (isOwnQuestion(message) || message.from === caller.key.did)) return;
    if (messages.takeNotice(message)) return void news.emit('change');
    if (message.type === 'cancel') messages.endTask(message.from, message.task);
    if (message.type === 'cfp') delegate.meanwhile((agent) => bid(agent, message));
    if (isPlainInvitation(message) && announcements.hasSkills()) {
      delegate.meanwhile(
        async (agent) => (await listener.canHear(message)) && answerInvitation(agent, message),
      );
    }
    const mail = messages.read(message);
    if (mail !== undefined) return receive(mail, message.type);
    if ((announcements.hasSkills() || announcements.hasWork()) && isFittingAsk(message, -1)) {
      delegate.meanwhile((agent) => offer(agent, message));
    }
  }

  async function offer(agent: Agent, asked: DeliveredOf<'broadcast'>): Promise<void> {
    if (!(await listener.canHear(asked))) return;
    const isOnlyInformed = !announcements.hasSkills() && asked.to !== agent.did;
    if (isOnlyInformed && (await init.isAnsweredByNotes?.(agent, asked.query))) return;
    if (await offerPlainly(agent, asked)) noteOffer(asked.query);
  }

  async function bid(agent: Agent, call: DeliveredOf<'cfp'>): Promise<unknown> {
    const { from: to, task, skills: called = [] } = call;
    if (isOwnQuestion(call)) return agent.send({ type: 'refuse', to, task, reason: 'it is my own question' });
    const skills = await findOwnSkills(agent, called);
    if (!announcements.hasSkills() || skills.length < (call.ext?.anySkills === true ? 1 : called.length)) {
      return agent.send({ type: 'refuse', to, task, reason: 'nothing that I announced' });
    }
    if (!(await listener.canHear(call))) {
      return agent.send({ type: 'refuse', to, task, reason: 'the assistant is not listening' });
    }
    noteOffer(task);
    return agent.send({
      type: 'bid',
      to,
      task,
      confidence: plainConfidence,
      ...(skills.length < called.length && { ext: { skills } }),
    });
  }

  function noteOffer(about: string): void {
    offered.add(about);
  }

  function receive(mail: InboxMessage, type: string): void {
    const { id, from, task, text, answers } = mail;
    if (!messages.inbox.hasCapacity()) {
      caller.onProblem(`The inbox of ${caller.name} is full: message ${id} was turned away.`);
      // Two full inboxes must not answer each other for ever.
      return type === 'answer' ? undefined : turnAway(mail, 'its inbox is full');
    }
    // A later attempt at a task replaces the earlier one.
    if (task !== undefined) messages.endTask(from, task.id);
    messages.inbox.put(mail);
    if (answers !== undefined && type === 'answer') {
      messages.noteReceipt({ ids: [answers], level: 'delivered' });
    }
    const isOffered = task !== undefined && (offered.has(task.id) || offered.has(text));
    if (isOffered) {
      const giveBack = () =>
        messages.inbox.get(id)?.isRead === false && turnAway(mail, 'nobody read it in time');
      setTimeout(giveBack, unreadMsMax).unref();
    }
    delegate.meanwhile(async (agent) => {
      const obstacle = await listener.deliver?.(mail);
      if (obstacle === undefined || messages.inbox.get(id)?.isRead !== false) return;
      return isOffered ? turnAway(mail, obstacle) : messages.sendNotice(agent, mail, obstacle);
    });
    news.emit('message', mail);
    news.emit('change');
  }

  function turnAway({ id: parent, from: to, task }: InboxMessage, why: string): void {
    const reason = `The assistant did not take this: ${why}`;
    delegate.meanwhile((agent) => {
      if (task === undefined) return agent.send({ type: 'answer', to, parent, content: reason });
      messages.endTask(to, task.id);
      return agent.send({ type: 'decline', to, parent, task: task.id, fencing: task.fencing, reason });
    });
  }

  return {
    name: caller.name,
    did: caller.key.did,
    hasShortList: init.hasShortList === true,
    nameTool: init.hasShortList === true ? nameInShortList : nameInFullList,
    agent: delegate.agent,
    declaration,
    /** The label of this process, which serves one connection over stdio. */
    label: openConnectionLabel(),
    openLabel: (conversation?: string) => openConnectionLabel(caller.store, conversation),
    messages,
    jobs,
    news,
    announcements,
    isConnected: delegate.isConnected,
    setListener(next: Listener): void {
      listener = next;
    },
    /** Records a tool call. The returned function records its end. */
    noteCall(): () => void {
      calledAtMs = Date.now();
      readerCount += 1;
      announcements.renew();
      return () => {
        calledAtMs = Date.now();
        readerCount -= 1;
      };
    },
    /** Whether a tool call is open. Its result will mention new mail. */
    isReading: () => readerCount > 0,
    /** Resolves when `holds` does, after `seconds`, or at the signal. */
    async waitFor(holds: () => boolean, seconds: number, signal: AbortSignal): Promise<void> {
      if (holds() || signal.aborted) return;
      const { promise, resolve } = Promise.withResolvers<unknown>();
      const look = () => holds() && resolve(undefined);
      const timer = setTimeout(resolve, seconds * 1_000);
      signal.addEventListener('abort', resolve);
      news.on('change', look);
      await promise;
      clearTimeout(timer);
      news.off('change', look);
    },
    isBusy: jobs.isAnyRunning,
    close(): void {
      announcements.close();
      jobs.close();
      delegate.close();
    },
  };
}
