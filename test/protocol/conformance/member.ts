/**
 * A team member that uses nothing but a WebSocket and the rules of `docs/reference/protocol.md`. Its "LLM" returns a fixed text.
 * `node member.ts FAULT` plants one fault.
 */
import { randomBytes } from 'node:crypto';

// biome-ignore lint/suspicious/noExplicitAny: this agent reads untyped JSON, as a third party's would.
type Json = any;

interface Job {
  readonly space: string;
  readonly requester: string;
  readonly entries: Json[];
  readonly total: { tokens: number; calls: number };
  readonly started: Set<string>;
  goal?: Json;
}

const fault = process.argv[2];
const callCost = { tokens: 100, calls: 1 };
const intentionMs = 4_000;
const jobs = new Map<string, Job>();
const seen = new Set<string>();
const grants = new Map<string, (grant: Json) => void>();
let socket: WebSocket;
let self = '';
let resume: string | undefined;

function makeId(): string {
  const hex = Date.now().toString(16).padStart(12, '0') + randomBytes(9).toString('hex');
  return hex.replace(/(.{8})(.{4})(.{3})(.{3})(.{12})/, '$1-$2-7$3-8$4-$5');
}

const send = (message: Json) => socket.send(JSON.stringify(message));
const post = (job: Job, message: Json) => jobs.has(job.space) && send({ ...message, space: job.space });
const note = (job: Job, content: Json, rest = {}) =>
  post(job, { type: 'progress', task: job.goal?.id ?? job.space, fencing: 0, content, ...rest });
const findTeamNote = (job: Job, kind: string) =>
  job.entries.findLast((entry) => entry.content?.team?.[kind])?.content.team[kind];

function connect(): void {
  socket = new WebSocket(process.env.AMPMESH_NODE!, 'amp.v1.json');
  const capabilities = [{ text: 'Answers questions about rivers' }];
  socket.onopen = () =>
    send({ type: 'join', name: 'raw-member', token: process.env.AMPMESH_TOKEN, capabilities, resume });
  socket.onclose = () => setTimeout(connect, 200);
  socket.onmessage = ({ data }) => void receive(JSON.parse(data));
}

async function receive(message: Json): Promise<void> {
  const { type, id, from, space, task, content } = message;
  if (seen.has(id) && fault !== 'repeats-work') return;
  if (id !== undefined) seen.add(id);
  const job = jobs.get(space ?? content?.subtask?.space);
  if (type === 'welcome') {
    self = message.did;
    if (fault !== 'forgets-identity') resume ??= message.resume;
  } else if (type === 'broadcast' && message.job && space === undefined) {
    const ext = { bid: { knowledge: 0.5, price: 0, load: 0 } };
    send({
      type: 'capability_match',
      parent: id,
      confidence: 0.8,
      offer: 'I know rivers',
      provides: [],
      ext,
    });
  } else if (type === 'invite') {
    jobs.set(space, {
      space,
      requester: from,
      entries: [],
      total: { tokens: 0, calls: 0 },
      started: new Set(),
    });
    send({ type: 'accept', to: from, space, invitation: id });
  } else if (type === 'cfp' && content?.subtask?.task.agent === self) {
    send({ type: 'bid', to: from, task, confidence: 1 });
  } else if (type === 'cfp') {
    send({ type: 'refuse', to: from, task, reason: 'It is meant for another member.' });
  } else if (job === undefined) {
    return;
  } else if (type === 'dissolve') {
    jobs.delete(space);
  } else if (type === 'award') {
    await doSubtask(job, message);
  } else if (content?.grant !== undefined) {
    grants.get(message.parent)?.(content.grant);
  } else if (content?.wantsTotal) {
    note(job, { total: job.total }, { to: job.requester });
  } else {
    job.entries.push(message);
    if (type === 'broadcast') job.goal ??= message;
    lookAt(job);
  }
}

/** Entries may arrive in any order, so the duties are derived from all of them. */
function lookAt(job: Job): void {
  const once = (key: string, duty: () => unknown) => job.started.has(key) || (job.started.add(key) && duty());
  const gaveUp = (did: string) =>
    job.entries.some((entry) => entry.from === did && entry.content?.gaveUp?.about.includes('team-answer'));
  if (job.goal?.context.team.providers['team-answer'].find((did: string) => !gaveUp(did)) === self) {
    once('lead', () => lead(job));
  }
  const poll = findTeamNote(job, 'poll');
  for (const { type, id, from, meets, of, verdict, decision, options } of job.entries) {
    if (type === 'ballot' && poll) {
      once(id, () => send({ type: 'vote', decision, choice: [poll.decided[self] ?? options[0]] }));
    }
    if (type === 'review' && verdict === 'change' && ownParts.has(of)) {
      once(id, () =>
        work(job, id, {
          type: 'revise',
          supersedes: of,
          concern: id,
          content: 'The Nile, in Africa.',
          meets: ownParts.get(of),
        }),
      );
    }
    if (
      type !== 'revise' &&
      from !== self &&
      meets?.includes('team-answer') &&
      findTeamNote(job, 'plan')?.reviewer === self
    ) {
      once(id, () =>
        work(job, id, { type: 'review', of: id, parent: id, verdict: 'accept', ext: { judged: true } }),
      );
    }
  }
}

/** What each of this agent's contributions meets, by its id. */
const ownParts = new Map<string, string[]>();

async function doSubtask(job: Job, { from, task, fencing, content }: Json): Promise<void> {
  const { id } = content.subtask.task;
  const isDone = await work(job, id, { type: 'proposal', content: 'The Nile.', meets: [id] });
  const end = isDone
    ? { type: 'result', content: { done: true } }
    : { type: 'failure', reason: 'No budget.' };
  send({ ...end, to: from, task, fencing: fault === 'wrong-fencing' ? fencing + 1 : fencing });
}

async function lead(job: Job): Promise<void> {
  const renew = () => note(job, { intention: { about: ['coordinate'], forMs: 10_000 } });
  const timer = setInterval(() => (jobs.has(job.space) ? renew() : clearInterval(timer)), 3_000);
  renew();
  note(job, { team: { isLead: true } });
  if (await work(job, 'team-answer', { type: 'proposal', content: 'The Nile.', meets: ['team-answer'] })) {
    send({
      type: 'progress',
      task: job.goal.id,
      fencing: 0,
      content: { finished: true },
      to: job.requester,
      thread: job.goal.thread,
    });
  } else {
    clearInterval(timer);
  }
}

/** Makes one LLM call under a grant and posts `result`, or gives up. */
async function work(job: Job, about: string, result: Json): Promise<boolean> {
  const announce = (forMs: number) => note(job, { intention: { about: [about], forMs } });
  const timer = fault === 'no-heartbeat' ? undefined : setInterval(announce, intentionMs / 4, intentionMs);
  announce(intentionMs);
  const parent = job.goal?.context.team.budget && fault !== 'skips-grant' ? makeId() : undefined;
  const grant: Json = parent
    ? await new Promise((resolve) => {
        grants.set(parent, resolve);
        note(job, { wantsGrant: true }, { id: parent, to: job.requester });
      })
    : {};
  const isEnough =
    grant !== false && (fault === 'overspends' || (grant.tokens ?? Infinity) >= callCost.tokens);
  const spent = isEnough ? callCost : { tokens: 0, calls: 0 };
  job.total.tokens += spent.tokens;
  job.total.calls += spent.calls;
  if (grant !== false) {
    note(job, fault === 'unknown-kind' ? { used: spent } : { spent }, { to: job.requester, parent });
  }
  const id = makeId();
  if (result.meets) ownParts.set(id, result.meets);
  if (isEnough) post(job, { ...result, id });
  else note(job, { gaveUp: { about: [about], reason: 'The budget is used up.', budget: true } });
  clearInterval(timer);
  announce(0);
  return isEnough;
}

connect();
