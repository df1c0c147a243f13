/**
 * The stage that joins an equal job. A request identical to one in flight (same text, files and context, sent to the whole mesh)
 * is not run again. Within one agent, both callers share the result. Across agents, the later requester joins the job's
 * space as a reader and derives the same answer from the signed entries. Direct jobs meet at their lead, which merges them.
 *
 * A joining requester pays nothing. Its own deadline and signal end only its waiting. If the job ends unfinished and
 * time remains, it runs the request itself. Private requests are never merged, and neither are those of a
 * requester who may use a private folder.
 */
import type { Agent, Delivered, Saying } from '../../../client/connection/index.ts';
import { followSpace, sha256, within } from '../../../client/internal.ts';
import type { Space } from '../../../client/space/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { toHex } from '../../../protocol/bytes.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { askBytes } from '../../../protocol/job/equal-ask.ts';
import { type JobEnd, jobEnds, judgeJob } from '../../../protocol/job/job-over.ts';
import { isPrivateJob } from '../../../protocol/privacy/index.ts';
import { hasOwnPermissions } from '../../documents/client/index.ts';
import {
  type AskInit,
  askDeadlineMs,
  createJobLog,
  describeResult,
  type JobHooks,
  type JobLog,
  type JobOffer,
  type JobResult,
  watchAsker,
} from '../job/index.ts';

/** Runs the request as this agent's own job. Resolves with `undefined` if it yields to an equal one. */
type RunOwn = (init: AskInit, hooks: Omit<JobHooks, 'retrieve'>) => Promise<JobResult | undefined>;

/**
 * The maximum number of requesters that join one job as readers, so that its space can use direct messages. Further
 * requesters run their own job.
 */
const readersMax = 16;
/**
 * How long the first requester may take to confirm that its job can be joined, in ms. After that it is presumed gone.
 */
const answerMs = 2_000;
/**
 * Idle timeout while waiting for the invitation to the space, in ms. A requester that still awaits offers sends a
 * heartbeat every third of this.
 */
const spaceMs = 15_000;
/** Grace period after the job ends, in ms, because earlier entries may reach a reader late. */
const settleMs = 200;
const settleMsMax = 3_000;
/** A request is not run again with less than this time left, ms. */
const worthwhileMs = 500;

/** One job that several callers of the same agent share. */
interface SharedAsk {
  result: Promise<JobResult>;
  readonly askers: AskInit[];
  readonly offers: JobOffer[];
  log?: JobLog;
  space?: Space;
}

/** A job of one agent that others may join. */
interface OwnJob {
  readonly key: string;
  readonly query: string;
  readonly offers: JobOffer[];
  readonly readers: Set<Did>;
  isDirect?: boolean;
  space: Space | undefined;
}

/** The requests in flight for each agent. */
const sharedAsks = new WeakMap<Agent, Map<string, SharedAsk>>();
const ownJobs = new WeakMap<Agent, Map<string, OwnJob>>();

/** Shares an equal running job, or else calls `run`. Within one agent, a request with a `signal` is not coalesced. */
export function joinEqualJob(agent: Agent, init: AskInit, run: RunOwn): Promise<JobResult> {
  // An equal job that runs already may lack the privacy, review or agents that this ask wants.
  const special =
    init.only ??
    init.needs ??
    init.conversation ??
    init.vote ??
    init.each ??
    init.id ??
    init.folders ??
    init.on ??
    init.since ??
    init.until;
  if (init.isPrivate === true || init.review === true || init.isByzantine === true || special !== undefined) {
    // Without `givesWay`, a job never yields.
    return run(
      {
        isWatched: !init.isPrivate && !init.only && !init.needs,
        isUnlisted: init.isPrivate === true,
        ...init,
        isPrivate: true,
      },
      {},
    ).then((result) => result!);
  }
  if (init.signal !== undefined) return joinOrRun(agent, init, run);
  const asks = sharedAsks.get(agent) ?? new Map<string, SharedAsk>();
  sharedAsks.set(agent, asks);
  const key = `${keyOf(init)} ${init.onSpace === undefined}`;
  const known = asks.get(key);
  if (known !== undefined) return shareAsk(known, init);
  const shared: SharedAsk = { result: Promise.reject(), askers: [init], offers: [] };
  shared.result.catch(() => undefined);
  asks.set(key, shared);
  shared.result = joinOrRun(
    agent,
    {
      ...init,
      onOffer(offer) {
        shared.offers.push(offer);
        for (const asker of shared.askers) asker.onOffer?.(offer);
      },
      onLog(log) {
        shared.log = log;
        for (const asker of shared.askers) asker.onLog?.(log);
      },
      ...(init.onSpace && {
        onSpace(space: Space) {
          shared.space = space;
          for (const asker of shared.askers) asker.onSpace?.(space);
        },
      }),
    },
    run,
  ).finally(() => asks.delete(key));
  return shared.result;
}

/** Adds a caller to a running request and replays the earlier offers and the space to it. */
function shareAsk(shared: SharedAsk, init: AskInit): Promise<JobResult> {
  for (const offer of shared.offers) init.onOffer?.(offer);
  if (shared.space !== undefined) init.onSpace?.(shared.space);
  if (shared.log !== undefined) init.onLog?.(shared.log);
  shared.askers.push(init);
  return shared.result;
}

function keyOf(init: AskInit): string {
  return toHex(sha256(askBytes(init)));
}

/** Joins an equal running job or starts a new one, and repeats until there is an answer or the time is up. */
async function joinOrRun(agent: Agent, init: AskInit, run: RunOwn): Promise<JobResult> {
  const key = keyOf(init);
  const endAtMs = Date.now() + (init.deadlineMs ?? askDeadlineMs);
  const tried = new Set<string>();
  const own = serveReaders(agent);
  for (;;) {
    const rest = { ...init, deadlineMs: Math.max(1, endAtMs - Date.now()) };
    const ended = await runOwn(agent, rest, { key, tried, own, run });
    if (ended === undefined) continue;
    if ('view' in ended) return ended;
    tried.add(ended.id);
    const result = await joinJob(agent, rest, ended, key);
    if (result !== undefined) return result;
  }
}

interface Running {
  readonly id: string;
  readonly from: Did;
}

/** Equal asks in flight, the earliest first. If the node does not answer in time, there are none. */
async function findEqual(agent: Agent, key: string, tried: ReadonlySet<string>): Promise<readonly Running[]> {
  const found = await agent.query('asks', key).catch((error: unknown) => {
    if (isErrorNamed(error, 'timed-out')) return { items: [] };
    throw error;
  });
  const running = (found.items as Running[]).filter((item) => !tried.has(item.id));
  // A requester with its own permissions joins nobody else's job, which would lack this requester's private
  // folders.
  return running.some((request) => request.from !== agent.did) && (await hasOwnPermissions(agent))
    ? []
    : running;
}

/** Runs the job as its first requester, or returns the equal job to which it has yielded. */
async function runOwn(
  agent: Agent,
  init: AskInit,
  {
    key,
    tried,
    own,
    run,
  }: { run: RunOwn; key: string; tried: ReadonlySet<string>; own: Map<string, OwnJob> },
): Promise<JobResult | Running | undefined> {
  const job: OwnJob = { key, query: init.query, offers: [], readers: new Set(), space: undefined };
  let id = '';
  let isBroadcast = false;
  let equal: Running | undefined;
  const hooked: AskInit = {
    ...init,
    onOffer(offer) {
      job.offers.push(offer);
      init.onOffer?.(offer);
    },
  };
  const waiting = setInterval(() => {
    if (job.space !== undefined) return clearInterval(waiting);
    for (const reader of job.readers) {
      void answer(agent, id, reader, { equalAsk: 'joined', offers: job.offers }).catch(init.onProblem);
    }
  }, spaceMs / 3);
  let withdrawn: Promise<unknown> | undefined;
  // Cancels the broadcast, so that no requester tries to join a finished job.
  async function withdraw() {
    if (isBroadcast) withdrawn ??= agent.send({ type: 'cancel', task: id, thread: id }).catch(init.onProblem);
    return withdrawn;
  }
  /** The waiting requesters must run the request themselves. */
  function dismissReaders(): void {
    for (const reader of job.readers) {
      void answer(agent, id, reader, { equalAsk: 'over' }).catch(init.onProblem);
    }
    job.readers.clear();
  }
  try {
    const result = await run(hooked, {
      onDissolving: withdraw,
      mayMerge: true,
      onYield(running) {
        equal = running;
      },
      onDirect(isDirect) {
        job.isDirect = isDirect;
        dismissReaders();
      },
      onRunning({ space }) {
        job.space = space;
        for (const reader of job.readers) void invite(agent, id, job, reader).catch(init.onProblem);
      },
      async yieldsBeforeBroadcast() {
        equal = (await findEqual(agent, key, tried)).find((request) => request.from !== agent.did);
        isBroadcast = equal === undefined;
        return !isBroadcast;
      },
      onAsked(asked) {
        id = asked;
        own.set(id, job);
      },
      // Every node lists equal asks in one order: of two that started together the later one gives way.
      async givesWay(asked) {
        const [earliest] = await findEqual(agent, key, tried);
        return earliest !== undefined && earliest.id !== asked && earliest.from !== agent.did;
      },
    });
    return result ?? equal;
  } finally {
    clearInterval(waiting);
    own.delete(id);
    if (job.space === undefined) dismissReaders();
    if (agent.isUp) await withdraw();
  }
}

/** Serves other requesters that want to join this agent's jobs. It is set up once per agent. */
function serveReaders(agent: Agent): Map<string, OwnJob> {
  const known = ownJobs.get(agent);
  if (known !== undefined) return known;
  const own = new Map<string, OwnJob>();
  ownJobs.set(agent, own);
  agent.on('message', (message) => {
    const asked = readRequest(message, agent.did);
    if (asked === undefined) return;
    const job = own.get(asked.thread);
    const mayJoin = job?.key === asked.key && !job.isDirect && job.readers.size < readersMax;
    void (
      mayJoin
        ? admit(agent, asked.thread, job, asked.from)
        : answer(agent, asked.thread, asked.from, { equalAsk: 'over' })
    )
      // If the reply is lost, the other requester times out and runs the request itself.
      .catch(() => undefined);
  });
  return own;
}

function readRequest(message: Delivered, self: Did) {
  if (message.type !== 'question' || message.to !== self || message.thread === undefined) return undefined;
  const key = typeof message.content === 'object' ? message.content.equalAsk : undefined;
  return typeof key === 'string'
    ? { key, thread: message.thread as string, from: message.from as Did }
    : undefined;
}

async function admit(agent: Agent, id: string, job: OwnJob, reader: Did): Promise<void> {
  const isNew = !job.readers.has(reader);
  job.readers.add(reader);
  if (isNew && job.space !== undefined) await invite(agent, id, job, reader);
  else await answer(agent, id, reader, { equalAsk: 'joined', offers: job.offers });
}

async function answer(
  agent: Agent,
  thread: string,
  to: Did,
  content: Record<string, unknown>,
): Promise<void> {
  await agent.send({ type: 'answer', to, thread, content });
}

async function invite(agent: Agent, thread: string, job: OwnJob, to: Did): Promise<void> {
  if (job.space === undefined) return;
  if (isPrivateJob(job.space.view())) return answer(agent, thread, to, { equalAsk: 'over' });
  // Send the offers before the invitation, so that the joiner knows who makes what when it reads the space.
  await answer(agent, thread, to, { equalAsk: 'joined', offers: job.offers });
  await agent.send({
    type: 'invite',
    to,
    thread,
    space: job.space.id,
    goal: job.query,
    reader: true,
  } as Saying);
}

// The joining requester.

/**
 * Joins another requester's job as a reader. Returns `undefined` if that fails, or if the job ends unfinished with time
 * left.
 */
async function joinJob(
  agent: Agent,
  init: AskInit,
  running: Running,
  key: string,
): Promise<JobResult | undefined> {
  const startedAtMs = Date.now();
  const endAtMs = startedAtMs + (init.deadlineMs ?? askDeadlineMs);
  const names = new Map<Did, string>();
  const offers = new Map<Did, JobOffer>();
  const answered = Promise.withResolvers<boolean>();
  let heartbeatAtMs = startedAtMs;
  const invited = Promise.withResolvers<{ readonly space: Space; readonly invitation: string } | undefined>();
  const stops = [
    agent.on('message', (message) => {
      if (message.name !== undefined) names.set(message.from as Did, message.name);
      if (message.from !== running.from || message.thread !== running.id) return;
      if (message.type === 'invite' && message.reader === true) {
        invited.resolve({ space: followSpace(agent, message.space!), invitation: message.id });
      }
      if (message.type !== 'answer' || typeof message.content !== 'object') return;
      if (message.content.equalAsk === 'over') {
        answered.resolve(false);
        invited.resolve(undefined);
      }
      if (message.content.equalAsk !== 'joined') return;
      heartbeatAtMs = Date.now();
      for (const offer of (message.content.offers ?? []) as JobOffer[]) offers.set(offer.agent, offer);
      answered.resolve(true);
    }),
    agent.on('over', (error) => {
      answered.reject(error);
      invited.reject(error);
    }),
  ];
  // Callers that await it get the rejection; without one it must not crash the process.
  invited.promise.catch(() => undefined);
  try {
    const request = await agent.send({
      type: 'question',
      to: running.from,
      thread: running.id,
      content: { equalAsk: key },
    });
    if ((await within(answered.promise, Math.min(answerMs, endAtMs - Date.now()))) !== true) return undefined;
    let place: Awaited<typeof invited.promise>;
    for (let untilMs = 0; place === undefined;) {
      const nextMs = Math.min(heartbeatAtMs + spaceMs, endAtMs);
      // No heartbeat arrived: the first requester is gone, or its job is over.
      if (nextMs <= untilMs) return undefined;
      untilMs = nextMs;
      place = await within(invited.promise, untilMs - Date.now());
    }
    const { space, invitation } = place;
    await agent.send({ type: 'accept', to: running.from, space: space.id, invitation, thread: running.id });
    for (const offer of offers.values()) init.onOffer?.(offer);
    init.onSpace?.(space);
    createJobLog(init.onLog)(space, true);
    const end = await readToEnd(agent, space, endAtMs, init.signal);
    const isUnfinished = end.by === 'job' && !['complete', 'incomplete', 'needs-input'].includes(end.end);
    space.forget();
    if (isUnfinished && endAtMs - Date.now() > worthwhileMs) return undefined;
    const over = judgeJob(space.view(), { deadlineAtMs: 0 }, Date.now()).over!;
    return {
      ...describeResult(space, { ...over, end: end.end, id: running.id, startedAtMs, offers, names }),
      joined: { asker: running.from, request },
    };
  } finally {
    for (const stop of stops) stop();
  }
}

interface ReadEnd {
  readonly end: JobEnd;
  /** Whether the job ended, or only this reader's waiting. */
  readonly by: 'job' | 'reader';
}

/** Resolves when the job is over, or this reader's time is; then it leaves. */
async function readToEnd(
  agent: Agent,
  space: Space,
  endAtMs: number,
  signal: AbortSignal | undefined,
): Promise<ReadEnd> {
  const done = Promise.withResolvers<ReadEnd>();
  let settled: ReturnType<typeof setTimeout> | undefined;
  let dissolvedAtMs: number | undefined;
  /** The `dissolve` may overtake earlier entries, so the result is read only after a quiet period. */
  const look = (): void => {
    const dissolve = space.entries().findLast((entry) => entry.type === 'dissolve');
    if (dissolve === undefined && !space.isClosed) return;
    dissolvedAtMs ??= Date.now();
    const isWhole = space.view().goalId !== undefined;
    clearTimeout(settled);
    const waitMs = isWhole ? settleMs : dissolvedAtMs + settleMsMax - Date.now();
    const end = readEnd(dissolve?.type === 'dissolve' ? dissolve.reason : undefined);
    settled = setTimeout(() => done.resolve({ end, by: 'job' }), Math.max(0, waitMs));
  };
  const stopReading = (end: JobEnd): void => {
    // Best effort: the owner dissolves the space in the end anyway.
    if (agent.isUp) space.leave(end).catch(() => undefined);
    done.resolve({ end, by: 'reader' });
  };
  const onAbort = () => stopReading('asker');
  const timer = setTimeout(() => stopReading('deadline'), Math.max(0, endAtMs - Date.now()));
  const stops = [
    space.onChange(look),
    agent.on('over', (error) => done.reject(error)),
    watchAsker({ agent, space }, () => done.resolve({ end: 'asker', by: 'job' })),
  ];
  signal?.addEventListener('abort', onAbort, { once: true });
  if (signal?.aborted === true) onAbort();
  look();
  try {
    return await done.promise;
  } finally {
    clearTimeout(timer);
    clearTimeout(settled);
    for (const stop of stops) stop();
    signal?.removeEventListener('abort', onAbort);
  }
}

function readEnd(reason: string | undefined): JobEnd {
  return jobEnds.find((end) => end === reason) ?? 'asker';
}
