/** A budgeted job in which a script plays the requester and the lead, so that it can delay or refuse a grant. */
import { type Agent, type Delivered, makeId } from '../../client/connection/index.ts';
import { callForProposals } from '../../client/internal.ts';
import { connectSpace, followSpace, type Space } from '../../client/space/index.ts';
import type { Did } from '../../protocol/brand.ts';
import {
  declineMark,
  type JobMessage,
  jobMessage,
  offerMarksSchema,
  readJobMessage,
  type TeamBid,
} from '../../protocol/job/messages.ts';
import { coordinate } from '../../protocol/job/roles.ts';
import { teamAnswer } from '../../protocol/job/team.ts';
import type { Requirement } from '../../protocol/messages.ts';
import type { Observer } from './observer.ts';
import { BrokenRule, type Role, type RuleId } from './rules.ts';

export interface Setup {
  readonly observer: Observer;
  readonly requester: Agent;
  readonly lead: Agent;
  /** The tested agent. */
  readonly did: Did;
  /** The text of every request and subtask. */
  readonly query: string;
}

export interface ReceivedOffer {
  readonly job: string;
  readonly role: Role;
  readonly provides: readonly Requirement[];
}

export type Grant = NonNullable<JobMessage['grant']>;

const subtaskId = 'task-1';
const leaseMs = 30_000;

/** Broadcasts a request, and waits for the offer. A missing offer breaks `rule`. */
export async function requestOffer(
  { observer, requester, query }: Setup,
  rule: RuleId,
  ext = {},
): Promise<ReceivedOffer> {
  const job = makeId();
  observer.allowOffer();
  await requester.broadcast(query, { id: job, job: true, ext: { ...ext, [declineMark]: true } });
  const reply = await observer.expect(rule, `It made no offer for "${query}"`, () =>
    observer.received.find(
      (message) =>
        message.thread === job &&
        (message.type === 'capability_match' || readJobMessage(message).judging?.forMs === 0),
    ),
  );
  if (reply.type !== 'capability_match') {
    throw new BrokenRule(rule, `It declined "${query}". Name a request that it accepts with --request.`);
  }
  const marks = offerMarksSchema.safeParse(reply.ext ?? {});
  if (!marks.success) {
    throw new BrokenRule(
      'J1',
      `Its offer has an invalid field ext.${marks.error.issues[0]?.path.join('.')}.`,
    );
  }
  const provides = reply.provides?.filter(({ id }) => id !== teamAnswer.id);
  const providerRole = marks.data.bid === undefined ? 'contributor' : 'bidder';
  const role = provides === undefined ? 'plain' : providerRole;
  if (role === 'contributor' && provides?.length === 0) {
    throw new BrokenRule('J1', 'Its offer has neither parts nor `ext.bid`.');
  }
  return { job, role, provides: provides ?? [] };
}

export class ScriptedJob {
  /** The ids of the subtask or of the promised parts. */
  readonly work: readonly string[];
  /** The grants that were sent, by the id of their request. */
  readonly grants = new Map<string, Grant>();
  /** The space as the requester and the lead see it. */
  space!: Space;
  leadSpace!: Space;
  readonly #setup: Setup;
  readonly #offer: ReceivedOffer;
  readonly #ended = new AbortController();
  #nextGrant: (() => Grant) | undefined;

  constructor(setup: Setup, offer: ReceivedOffer) {
    this.#setup = setup;
    this.#offer = offer;
    this.work = offer.role === 'bidder' ? [subtaskId] : offer.provides.map(({ id }) => id);
  }

  /** The agent's messages in this job's space, including those to the requester alone. */
  get messages(): readonly Delivered[] {
    return this.#setup.observer.received.filter(({ space }) => space === this.space.id);
  }

  /** The agent's job messages of one kind, with their values. */
  list<Kind extends keyof JobMessage>(kind: Kind, to: 'space' | 'requester') {
    return this.messages.flatMap((message) => {
      const value = readJobMessage(message)[kind];
      const isRouted =
        to === 'space' ? typeof message.to !== 'string' : message.to === this.#setup.requester.did;
      return value !== undefined && isRouted ? [{ message, value }] : [];
    });
  }

  /** The agent's first versions of a part. */
  listContributions(id: string): readonly Delivered[] {
    return this.messages.filter(
      (message) =>
        (message.type === 'proposal' || message.type === 'build_on') && message.meets?.includes(id),
    );
  }

  /** Invites the agent, posts the goal, and awards a bidder its subtask. */
  async start(): Promise<void> {
    const { observer, requester, lead, did, query } = this.#setup;
    const isBidder = this.#offer.role === 'bidder';
    const stopAccepting = lead.on('message', ({ type, id, space }) => {
      if (type !== 'invite') return;
      this.leadSpace = followSpace(lead, space!);
      this.#watch(lead.send({ type: 'accept', to: requester.did, space: space!, invitation: id }));
    });
    const stopGranting = requester.on('message', () => this.#answerRequests());
    this.#ended.signal.addEventListener('abort', stopGranting);
    observer.current = 'J3';
    await connectSpace(requester, [did, lead.did], {
      goal: query,
      thread: this.#offer.job,
      requirements: isBidder ? [teamAnswer] : this.#offer.provides,
      providers: new Map(isBidder ? [[teamAnswer.id, [lead.did, did]]] : this.work.map((id) => [id, [did]])),
      isBudgeted: true,
      awaited: [],
      prepare: async (space) => {
        this.space = space;
        this.#ended.signal.addEventListener(
          'abort',
          space.onChange(() => observer.changed()),
        );
        await observer.expect('J3', 'It did not accept the invitation', () =>
          [did, lead.did].every((member) => space.members().includes(member)),
        );
        if (isBidder) await this.#takeLead();
      },
    }).finally(stopAccepting);
    if (isBidder) await this.#awardSubtask();
  }

  /** Answers the waiting and all later requests for a grant. Until this is called, they wait. */
  grant(next: () => Grant): void {
    this.#nextGrant = next;
    this.#answerRequests();
  }

  async postAsLead(content: JobMessage): Promise<void> {
    await this.leadSpace.post(jobMessage(this.space.view().goalId ?? this.space.id, content));
  }

  async sendToAgent(content: JobMessage, parent?: string): Promise<void> {
    const { requester, did } = this.#setup;
    const task = this.space.view().goalId ?? this.space.id;
    await requester.send({
      ...jobMessage(task, content),
      to: did,
      space: this.space.id,
      ...(parent && { parent }),
    });
  }

  async end(): Promise<void> {
    this.#ended.abort();
    await this.space.dissolve('complete');
    for (const space of [this.space, this.leadSpace]) space.forget();
  }

  #watch(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.#ended.signal.aborted || this.#setup.observer.abort(error));
  }

  #answerRequests(): void {
    if (this.#nextGrant === undefined) return;
    for (const { message } of this.list('wantsGrant', 'requester')) {
      if (this.grants.has(message.id)) continue;
      const grant = this.#nextGrant();
      this.grants.set(message.id, grant);
      this.#watch(this.sendToAgent({ grant }, message.id));
    }
  }

  /** The lease precedes the goal, so that the agent never finds the lead's place vacant. */
  async #takeLead(): Promise<void> {
    const { observer, lead, did, query } = this.#setup;
    const bidOf = (agent: Did, name: string, score: number): TeamBid => ({
      agent,
      name,
      score,
      can: query.slice(0, 1_000),
      fit: 1,
      knowledge: 0,
      price: 0,
      load: 0,
      reputation: 0.5,
      trace: 0,
    });
    const brief = { bids: [bidOf(lead.did, lead.name, 1), bidOf(did, 'tested', 0.5)] };
    await this.space.post(jobMessage(this.space.id, { team: { brief } }));
    const renew = () => this.postAsLead({ intention: { about: [coordinate], forMs: leaseMs } });
    await renew();
    const timer = setInterval(() => this.#watch(renew()), leaseMs / 3);
    AbortSignal.any([this.#ended.signal, observer.signal]).addEventListener('abort', () =>
      clearInterval(timer),
    );
  }

  async #awardSubtask(): Promise<void> {
    const { observer, lead, did, query } = this.#setup;
    const task = { id: subtaskId, agent: did, text: query, after: [] };
    await this.postAsLead({ team: { isLead: true } });
    await this.postAsLead({
      team: {
        plan: { by: 'model', action: 'split', tasks: [task], constraints: [], missing: [], reviewer: did },
      },
    });
    let isAwarded = false;
    const limitMs = 20 * observer.timeoutMs;
    const contract = callForProposals(lead, {
      to: [did],
      skills: [],
      bidMs: observer.timeoutMs,
      leaseMs: limitMs,
      endMs: 2 * limitMs,
      signal: AbortSignal.any([this.#ended.signal, observer.signal]),
      content: { subtask: { space: this.space.id, kind: 'split', depth: 0, task } },
      onEvent({ kind }) {
        isAwarded ||= kind === 'awarded';
        observer.changed();
      },
    });
    this.#watch(contract);
    await observer.expect('W1', 'It did not bid for its subtask', () => isAwarded);
  }
}
