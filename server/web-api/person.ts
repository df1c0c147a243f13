/** A web UI user as a mesh member: an agent with their name, key and token, and their inbox. */

import { readableText } from '../../apps/jobs/answer/index.ts';
import type { Delivered } from '../../client/connection/index.ts';
import type { Observability } from '../../node/observability/index.ts';
import type { Viewer } from '../../node/permissions/index.ts';
import type { SpaceId } from '../../protocol/brand.ts';
import { jobMessage } from '../../protocol/job/messages.ts';
import { openIntegrationRows } from '../callers/caller-records.ts';
import { type IntegrationCaller, openDelegate } from '../callers/delegate.ts';
import { deriveKey } from '../callers/token-key.ts';
import type { InboxItem, ShownNow } from './browser/api-types.ts';
import { openChats } from './chat/chats.ts';
import { openSkillCalls, type SkillCalls } from './skill-calls.ts';

export interface PageViewer extends Viewer {
  readonly name: string;
  /** Absent for a token without the `ask` permission. */
  readonly person: Person | undefined;
}

export type Person = ReturnType<typeof openPerson>;

/** A page in the background may ask only once a minute. */
const presentMs = 90_000;
/**
 * How long a requester is asked to wait for a person's offer. It is below the requester's timeout, so that it cannot
 * make a job incomplete.
 */
const judgingMs = 25_000;
const signMs = 10_000;
const textCharsMax = 20_000;

export function openPerson(caller: IntegrationCaller, { peer, journal, notify }: Observability) {
  const { store, name } = caller;
  const { did } = caller.key;
  const isOver = ({ done, untilMs, kind, about }: InboxItem) =>
    done !== undefined ||
    untilMs < Date.now() ||
    (kind === 'ballot' ? peer.decisions.find(about) : journal.find(about)?.end) !== undefined;
  const rows = openIntegrationRows<InboxItem>(store, 'inbox', isOver);
  const inbox = () => rows.list().filter((item) => !isOver(item));
  const settle = (item: InboxItem, how: string) => rows.put({ ...item, done: { at: Date.now(), how } });
  /** The jobs that the person has asked and that still run, by id. */
  const asks = new Map<string, AbortController>();
  /** The parts that the person has offered, by job. */
  const promised = new Map<string, string>();
  const partId = `by-${did.slice(-8)}`;
  let skill = store.load('person', 'skill') ?? '';
  let seenAtMs = 0;
  const isPresent = () => Date.now() - seenAtMs < presentMs;
  const delegate = openDelegate(caller, {
    capabilities: () => (skill === '' ? [] : [{ text: skill, tags: ['person'] }]),
    onMessage: receive,
    onReceipt: ({ level, reason }) =>
      level === 'dead' && caller.onProblem(`A message of ${name} was not delivered: ${reason}`),
  });
  delegate.meanwhile(() => undefined);
  const chats = openChats(peer, store, delegate, asks);
  const ownerKey = async () => deriveKey((await caller.findNodes(true))[0]!.token);
  const calls = openSkillCalls(delegate, ownerKey);
  /** By environment. An agent calls only within its own, so the others belong to further agents of this person. */
  const callsIn = new Map<string, SkillCalls>([['', calls]]);

  function listOpen(): Pick<ShownNow, 'calls' | 'questions'> {
    const running = [...callsIn].flatMap(([environment, own]) =>
      own.listRunning().map((call) => ({ ...call, environment })),
    );
    const asked = running.flatMap(({ questions = [] }) => questions.map(({ id, text }) => ({ id, text })));
    return {
      calls: running.map(({ id, skill, environment }) => ({ id, skill, environment })),
      questions: [...asked, ...chats.listQuestions().map(({ id, text, chat }) => ({ id, text, chat }))],
    };
  }

  function receive(message: Delivered): void {
    const { id, from: to, space, thread } = message;
    if (message.type === 'invite' && space !== undefined) {
      delegate.meanwhile((agent) =>
        agent.send({ type: 'accept', to, space, invitation: id, ...(thread && { thread }) }),
      );
    }
    if (message.type === 'cancel') {
      for (const item of inbox()) {
        if (item.about === message.task && item.from === to) settle(item, 'Withdrawn by its requester');
      }
    }
    const wanted = readWanted(message);
    if (wanted === undefined || rows.get(id) !== undefined) return;
    if (wanted.kind === 'ask' && rows.list().some(({ about }) => about === wanted.about)) return;
    if (!rows.hasCapacity()) return caller.onProblem(`The inbox of ${name} is full, so ${id} was not added.`);
    const { text } = wanted;
    const item = {
      id,
      from: to,
      fromName: message.name ?? to.slice(-8),
      untilMs: ('deadlineAt' in message && message.deadlineAt) || message.at + message.ttlMs,
      space,
      files: message.attachments,
      ...wanted,
      text:
        text.length > textCharsMax
          ? `${text.slice(0, textCharsMax)}… (cut: ${text.length} characters in all)`
          : text,
    };
    if (isOver(item)) return;
    rows.put(item);
    notify({ id, kind: item.kind, for: name, text });
    if (item.kind === 'ask' && isPresent()) reportJudging(item, judgingMs);
  }

  function readWanted(
    message: Delivered,
  ): Omit<InboxItem, 'id' | 'from' | 'fromName' | 'untilMs'> | undefined {
    switch (message.type) {
      case 'broadcast': {
        const isAsk = skill !== '' && message.job === true && message.space === undefined;
        return isAsk ? { kind: 'ask', text: message.query, about: message.thread ?? message.id } : undefined;
      }
      case 'invite': {
        const about = message.thread ?? '';
        const part = promised.get(about);
        promised.delete(about);
        return part === undefined
          ? undefined
          : { kind: 'part', text: `${part}\n\nFor: ${message.goal}`, about };
      }
      case 'cfp':
        return { kind: 'call', text: readableText(message.content), about: message.task };
      case 'award':
        return {
          kind: 'task',
          text: readableText(message.content ?? ''),
          about: message.task,
          fencing: message.fencing,
        };
      case 'ballot': {
        const { question: text, decision: about, options, rule } = message;
        // All members receive a ballot, but only the members named in its record vote.
        const isVoter = JSON.stringify(message.record ?? {}).includes(did);
        return isVoter ? { kind: 'ballot', text, about, options, rule } : undefined;
      }
      default:
        return undefined;
    }
  }

  function reportJudging({ from: to, about }: InboxItem, forMs: number): void {
    const content = { judging: { forMs } };
    delegate.meanwhile((agent) => agent.send({ ...jobMessage(about, content), to, thread: about }));
  }

  /** A team waits for a person's part for as long as their page is open. */
  const signs = setInterval(() => {
    for (const { kind, space, about: task } of isPresent() ? inbox() : []) {
      if (kind !== 'part' || space === undefined || !peer.spaces.machine.isMember(space as SpaceId, did)) {
        continue;
      }
      const content = { intention: { about: [partId], forMs: 3 * signMs } };
      delegate.meanwhile((agent) => agent.send({ ...jobMessage(task, content), space }));
    }
  }, signMs).unref();

  return {
    did,
    partId,
    asks,
    chats,
    calls,
    callsIn,
    listOpen,
    /** The key that owns the person's runs, including the runs that the person's token starts over HTTP. */
    ownerKey,
    promised,
    inbox,
    settle,
    answered: () => rows.list().flatMap(({ done, text }) => (done === undefined ? [] : { ...done, text })),
    reportJudging,
    agent: () => delegate.agent(),
    answers: delegate.answers,
    onProblem: caller.onProblem,
    skill: () => skill,
    async setSkill(text: string): Promise<void> {
      const agent = await delegate.agent();
      if (text === '') agent.withdraw('main');
      else agent.announce({ text, tags: ['person'] });
      skill = text;
      store.save('person', 'skill', text);
    },
    noteVisit(): void {
      seenAtMs = Date.now();
    },
    isBusy: () => asks.size > 0 || calls.isBusy() || skill !== '',
    close(): void {
      clearInterval(signs);
      chats.close();
      delegate.close();
    },
  };
}
