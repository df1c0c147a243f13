/**
 * The requester of one job, as a state machine: `bidding` until the offer window closes, `working` until the job is over,
 * then `ended`. `apps/jobs/job/requester/run-job.ts` carries out its effects, and `testdata/` has transcripts.
 */
import type { Did } from '../brand.ts';
import type { Machine, MachineInput, SetTimer, TimerFired } from '../machine.ts';
import { Bidding, type BiddingInit } from './bidding.ts';
import { type JobOver, judgeJob } from './job-over.ts';
import type { Contribution, JobView } from './job-view.ts';
import type { JobMessage } from './messages.ts';
import type { JobOffer } from './offer.ts';
import { holderOf, listReviewable } from './roles.ts';
import { teamAnswer } from './team.ts';

export interface RequesterInit extends BiddingInit {
  readonly self: Did;
  /** Set if the request names a shortlist. With fewer LLM bids than this, or no offer, all agents are asked. */
  readonly shortlistBidsMin?: number | undefined;
  readonly quietMs?: number | undefined;
  readonly silenceMs?: number | undefined;
}

export type RequesterInput =
  | (MachineInput & { readonly type: 'request-sent' })
  | (MachineInput & { readonly type: 'offer'; readonly offer: JobOffer })
  | (MachineInput & { readonly type: 'message'; readonly from: Did; readonly message: JobMessage })
  /** The goal is in the space. The offers of `considered` need no `admit`, and those of `hiring` have no part yet. */
  | (MachineInput & {
      readonly type: 'team-formed';
      readonly considered: readonly Did[];
      readonly hiring: readonly Did[];
      readonly isDirect?: boolean;
    })
  /** A direct job starts again, with another team or in a space. */
  | (MachineInput & { readonly type: 'team-dropped' })
  | (MachineInput & {
      readonly type: 'space-changed';
      readonly view: JobView;
      readonly members: readonly Did[];
    })
  /** The agent's part is in the goal now, or the agent was not taken. */
  | (MachineInput & { readonly type: 'admitted'; readonly agent: Did })
  | (MachineInput & { readonly type: 'cancelled' })
  /** The requester has lost its node, or has one again. */
  | (MachineInput & { readonly type: 'connection-changed'; readonly isUp: boolean })
  | TimerFired;

export type RequesterEffect =
  | SetTimer
  | { readonly type: 'note-offer'; readonly offer: JobOffer }
  | { readonly type: 'note-judging'; readonly name: string; readonly doing: string | undefined }
  /** Broadcast the request again, without a shortlist. */
  | { readonly type: 'ask-again' }
  /** The offer window has closed, with or without offers. */
  | { readonly type: 'form-team' }
  /** Consider an offer that came after the team was chosen. */
  | { readonly type: 'admit'; readonly offer: JobOffer }
  /** Review the form of a contribution that no member reviews. */
  | { readonly type: 'check-form'; readonly contribution: Contribution }
  /** Post a heartbeat for requirements that an agent may still offer to meet. */
  | { readonly type: 'keep-open'; readonly about: readonly string[]; readonly forMs: number }
  | { readonly type: 'end'; readonly over: JobOver; readonly troubles: readonly string[] };

export const requesterTimer = 'requester';
/** How long a contribution may stay unreviewed before the requester checks it. The members get two turns first. */
const unreviewedMs = 3_000;
const keepOpenMs = 10_000;

export class RequesterMachine implements Machine<RequesterInput, RequesterEffect> {
  readonly bidding: Bidding;
  readonly #init: RequesterInit;
  /** `forming` is the start of `working`: the team is being invited, and the goal is not posted yet. */
  #phase: 'bidding' | 'forming' | 'working' | 'ended';
  #space: { readonly view: JobView; readonly members: readonly Did[] } | undefined;
  #isSent = false;
  #isDirect = false;
  #isCancelled = false;
  #hasAskedAll = false;
  #isUp = true;
  /** The request may have been lost with the node, or sent before the restarted node had peers. */
  #wasDown = false;
  /** Agents whose part is not in the goal yet. */
  readonly #hiring = new Set<Did>();
  /** Leads that have sent `finished`. */
  readonly #finished = new Set<Did>();
  readonly #checked = new Set<string>();
  #keptUntilMs = 0;
  #dueAtMs: number | undefined;

  constructor(init: RequesterInit) {
    this.#init = init;
    this.bidding = new Bidding(init);
    this.#phase = init.known === undefined ? 'bidding' : 'forming';
  }

  get phase() {
    return this.#phase;
  }

  get hasShortlist(): boolean {
    return this.#init.shortlistBidsMin !== undefined;
  }

  step(input: RequesterInput): readonly RequesterEffect[] {
    if (this.#phase === 'ended') return [];
    return [...this.#take(input), ...this.#advance(input.atMs)];
  }

  #take(input: RequesterInput): readonly RequesterEffect[] {
    switch (input.type) {
      case 'offer':
        return this.#takeOffer(input.offer, input.atMs);
      case 'message':
        return this.#takeMessage(input.from, input.message, input.atMs);
      case 'team-formed': {
        this.#phase = 'working';
        this.#isDirect = input.isDirect === true;
        for (const agent of input.hiring) this.#hiring.add(agent);
        const late = [...this.bidding.offers.values()].filter(
          ({ agent }) => !input.considered.includes(agent),
        );
        return late.map((offer) => this.#admit(offer));
      }
      case 'team-dropped':
        this.#phase = 'forming';
        this.#space = undefined;
        this.#hiring.clear();
        this.#finished.clear();
        break;
      case 'request-sent':
        this.#isSent = true;
        this.bidding.open(input.atMs);
        break;
      case 'space-changed':
        this.#space = input;
        break;
      case 'admitted':
        this.#hiring.delete(input.agent);
        break;
      case 'cancelled':
        this.#isCancelled = true;
        break;
      case 'connection-changed':
        this.#isUp = input.isUp;
        this.#wasDown = true;
        if (this.#phase === 'bidding') this.bidding.open(input.atMs);
        break;
      case 'timer-fired':
        this.#dueAtMs = undefined;
    }
    return [];
  }

  #takeOffer(offer: JobOffer, atMs: number): readonly RequesterEffect[] {
    if (
      this.bidding.offers.has(offer.agent) ||
      !this.bidding.addOffer(offer, atMs, this.#phase === 'bidding')
    ) {
      return [];
    }
    return [{ type: 'note-offer', offer }, ...(this.#phase === 'working' ? [this.#admit(offer)] : [])];
  }

  #admit(offer: JobOffer): RequesterEffect {
    this.#hiring.add(offer.agent);
    return { type: 'admit', offer };
  }

  #takeMessage(from: Did, { judging, finished }: JobMessage, atMs: number): readonly RequesterEffect[] {
    if (finished === true) this.#finished.add(from);
    if (judging === undefined) return [];
    const { isNew, isAskedAgain } = this.bidding.addJudging(from, judging, atMs);
    const doing = judging.doing?.slice(0, 200);
    const isNews = isNew || (judging.forMs > 0 && doing !== undefined);
    return [
      ...(isAskedAgain ? [{ type: 'ask-again' } as const] : []),
      ...(isNews ? [{ type: 'note-judging', name: this.bidding.nameOf(from), doing } as const] : []),
    ];
  }

  #advance(nowMs: number): readonly RequesterEffect[] {
    if (this.#phase === 'bidding' && this.#isSent) return this.#closeWindow(nowMs);
    return this.#phase === 'working' && this.#space !== undefined ? this.#watch(this.#space.view, nowMs) : [];
  }

  #closeWindow(nowMs: number): readonly RequesterEffect[] {
    const { deadlineAtMs, shortlistBidsMin } = this.#init;
    // No offer can arrive without a node.
    const closesAtMs = Math.min(this.#isUp ? this.bidding.closesAtMs(nowMs) : Infinity, deadlineAtMs);
    if (nowMs < closesAtMs && !this.#isCancelled) return this.#wakeAt(closesAtMs);
    const offers = [...this.bidding.offers.values()];
    const bidCount = offers.filter(({ bid }) => bid !== undefined).length;
    const isTooFew = shortlistBidsMin !== undefined && (offers.length === 0 || bidCount < shortlistBidsMin);
    const mayBeLost = this.bidding.isMissingVoter() || (this.#wasDown && offers.length === 0);
    if ((isTooFew || mayBeLost) && !this.#hasAskedAll && !this.#isCancelled) {
      this.#hasAskedAll = true;
      this.bidding.reopen(nowMs);
      return [{ type: 'ask-again' }, ...this.#closeWindow(nowMs)];
    }
    this.#phase = 'forming';
    return [{ type: 'form-team' }];
  }

  #watch(view: JobView, nowMs: number): readonly RequesterEffect[] {
    const { deadlineAtMs, quietMs, silenceMs } = this.#init;
    const unprovided = view.requirements.map(({ id }) => id).filter((id) => !view.providers.has(id));
    const isFinal = quietMs === undefined && this.#isFinal(view);
    const limits = { deadlineAtMs, quietMs, silenceMs, isFinal, unprovided: new Set(unprovided) };
    const { over, nextLookAtMs } = judgeJob(view, limits, nowMs, this.#isCancelled ? 'asker' : undefined);
    const heldUntilMs = over === undefined ? nextLookAtMs : this.#holdUntilMs(over, nowMs);
    if (over !== undefined && heldUntilMs <= nowMs) return [this.#end(over, nowMs)];
    const checks = this.#listChecks(view, nowMs);
    const due = checks.filter(({ dueAtMs }) => dueAtMs <= nowMs).map(({ contribution }) => contribution);
    for (const { id } of due) this.#checked.add(id);
    const heartbeat = this.#keepOpen(unprovided, nowMs);
    const times = [...checks.map(({ dueAtMs }) => dueAtMs), this.#keptUntilMs - keepOpenMs / 2];
    return [
      ...due.map((contribution) => ({ type: 'check-form', contribution }) as const),
      ...heartbeat,
      ...this.#wakeAt(
        Math.min(deadlineAtMs, Math.max(nowMs + 1, heldUntilMs), ...times.filter((atMs) => atMs > nowMs)),
      ),
    ];
  }

  /** An agent that is still evaluating may add a part, and an agent being hired has a part that the goal lacks. */
  #holdUntilMs({ end }: JobOver, nowMs: number): number {
    if (end !== 'complete' && end !== 'incomplete') return 0;
    if (this.#hiring.size > 0) return Infinity;
    return end === 'complete' ? this.bidding.awaitedUntilMs(nowMs) : this.bidding.judgedAtMs();
  }

  /** Whether the lead has finished, and no member is left that could object. The job then needs no quiet period. */
  #isFinal({ team, requirements, providers, isReviewRequired }: JobView): boolean {
    const lead = team?.leads.at(-1);
    if (lead === undefined || !this.#finished.has(lead) || team?.outcome === undefined) return false;
    const isBidder = (did: Did) => did === this.#init.self || providers.get(teamAnswer.id)?.includes(did);
    return (
      !isReviewRequired &&
      // After a vote in a space, the quiet period lets the certificate reach every voter.
      (this.#isDirect || (team.plan?.reviewer ?? team.poll) === undefined) &&
      requirements.every(({ id }) => id === teamAnswer.id) &&
      this.#space!.members.every(isBidder)
    );
  }

  /** Unreviewed contributions, each with the time at which the requester checks it. */
  #listChecks(view: JobView, nowMs: number) {
    const { members } = this.#space!;
    return listReviewable(view)
      .filter(
        ({ id, acceptedBy, changeWantedBy }) =>
          acceptedBy.length + changeWantedBy.length === 0 && !this.#checked.has(id),
      )
      .filter(
        ({ id, fault }) =>
          holderOf(view, id, nowMs) === undefined && (!view.isReviewRequired || fault !== undefined),
      )
      .map((contribution) => {
        const { author, at, meets } = contribution;
        if (meets.includes(teamAnswer.id) && this.#isFinal(view)) return { contribution, dueAtMs: 0 };
        const isAlone = members.every((did) => did === this.#init.self || did === author);
        return {
          contribution,
          dueAtMs: Math.min(at + unreviewedMs, isAlone ? this.bidding.judgedAtMs() : Infinity),
        };
      });
  }

  /** Requirements without offers stay open while any agent is still evaluating the request. */
  #keepOpen(about: readonly string[], nowMs: number): readonly RequesterEffect[] {
    const isDue = about.length > 0 && nowMs >= this.#keptUntilMs - keepOpenMs / 2;
    if (!isDue || this.bidding.judgedAtMs() <= nowMs) return [];
    this.#keptUntilMs = nowMs + keepOpenMs;
    return [{ type: 'keep-open', about, forMs: keepOpenMs }];
  }

  #end(over: JobOver, nowMs: number): RequesterEffect {
    this.#phase = 'ended';
    const troubles = this.bidding.listTroubles(nowMs);
    // An agent that failed before it could offer might have had a part.
    const isShortHanded = over.end === 'complete' && troubles.length > 0 && !this.bidding.isSufficient();
    return { type: 'end', over: isShortHanded ? { ...over, end: 'incomplete' } : over, troubles };
  }

  #wakeAt(dueAtMs: number): readonly RequesterEffect[] {
    if (dueAtMs === this.#dueAtMs) return [];
    this.#dueAtMs = dueAtMs;
    return [{ type: 'set-timer', timer: requesterTimer, dueAtMs }];
  }
}
