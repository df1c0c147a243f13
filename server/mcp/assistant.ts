/** One assistant's state in the mesh: its address, inbox, jobs and capabilities. It outlives MCP connections. */
import { EventEmitter } from 'node:events';
import type { Agent, Delivered, DeliveredOf } from '../../client/connection/index.ts';
import { answerInvitation, isPlainInvitation } from '../../client/decisions/index.ts';
import { findOwnSkills, isFittingAsk, offerPlainly, plainConfidence } from '../../client/work/index.ts';
import type { AmpError } from '../../protocol/errors.ts';
import { openIntegrationRows } from '../callers/caller-records.ts';
import { type IntegrationCaller, openDelegate } from '../callers/delegate.ts';
import { type AssistantJob, openAskedJobs } from './asked-jobs.ts';
import { type InboxMessage, openMessages } from './mailbox.ts';

export type Assistant = ReturnType<typeof openAssistant>;

/** A task assigned to the assistant is declined if it stays unread for this long. */
const unreadMsMax = 90_000;
const offersMax = 256;

export function openAssistant(caller: IntegrationCaller) {
  const news = new EventEmitter<{
    message: [InboxMessage];
    job: [AssistantJob];
    progress: [job: string, line: string];
    change: [];
  }>().setMaxListeners(0);
  const messages = openMessages(caller.store, caller.key.did);
  const announced = openIntegrationRows<{ id: string; can: readonly string[] }>(
    caller.store,
    'mcp-can',
    () => false,
  );
  const capabilities = () =>
    (announced.get('can')?.can ?? []).map((text, at) => ({ capability: `can-${at}`, text }));
  /** The questions and task ids for which an offer was sent. */
  const offered = new Set<string>();
  const delegate = openDelegate(caller, {
    chooser: 'llm',
    capabilities,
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

  function onMessage(message: Delivered): void {
    if (message.type === 'cancel') messages.endTask(message.from, message.task);
    if (message.type === 'cfp') delegate.meanwhile((agent) => bid(agent, message));
    if (isPlainInvitation(message) && capabilities().length > 0)
      delegate.meanwhile((agent) => answerInvitation(agent, message));
    const mail = messages.read(message);
    if (mail !== undefined) return receive(mail, message.type);
    if (capabilities().length === 0 || !isFittingAsk(message, -1)) return;
    delegate.meanwhile(async (agent) => (await offerPlainly(agent, message)) && noteOffer(message.query));
  }

  async function bid(agent: Agent, call: DeliveredOf<'cfp'>): Promise<unknown> {
    const { from: to, task, skills: called = [] } = call;
    const skills = await findOwnSkills(agent, called);
    if (agent.capabilities.length === 0 || skills.length < (call.ext?.anySkills === true ? 1 : called.length))
      return agent.send({ type: 'refuse', to, task, reason: 'nothing that I announced' });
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
    if (offered.size > offersMax) offered.delete(offered.values().next().value!);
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
    if (answers !== undefined && type === 'answer')
      messages.noteReceipt({ ids: [answers], level: 'delivered' });
    if (task !== undefined && (offered.has(task.id) || offered.has(text))) {
      const giveBack = () =>
        messages.inbox.get(id)?.isRead === false && turnAway(mail, 'nobody read it in time');
      setTimeout(giveBack, unreadMsMax).unref();
    }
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
    agent: delegate.agent,
    messages,
    jobs,
    news,
    /** Replace what was announced. @throws AmpError what the node has against it */
    async announce(can: readonly string[]): Promise<void> {
      const agent = await delegate.agent();
      const refusals: AmpError[] = [];
      const stop = agent.on('error', (error) => refusals.push(error));
      for (const { capability } of capabilities().slice(can.length)) agent.withdraw(capability);
      for (const [at, text] of can.entries()) agent.announce({ capability: `can-${at}`, text });
      // The node replies in order, so any refusal arrives before the reply to this query.
      await agent.listAgents([agent.did]).finally(stop);
      if (refusals.length > 0) throw refusals[0];
      announced.put({ id: 'can', can });
    },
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
      jobs.close();
      delegate.close();
    },
  };
}
