/**
 * A coalition member's state machine, including the coordinator role.
 *
 * The coordinator awards items, watches heartbeats, and reassigns a silent member's items under a higher fencing
 * number. If the coordinator goes silent, the others claim the next term in rank order. A new coordinator awards every
 * open item again, to the same holder if it is alive, because the requester accepts only the newest fencing numbers.
 */
import type { Did, MessageId } from '../brand.ts';
import { nothing } from '../budget/amount.ts';
import { type Award, type Failure, noBid, type Progress, type Result } from '../contract-net/bodies.ts';
import type { CancelTimer, Ignored, Machine, Persist, SetTimer, TimerFired } from '../machine.ts';
import { ignore } from '../machine.ts';
import type { Dissolve, Invite } from './bodies.ts';
import { rankCoordinators } from './choose-coordinator.ts';
import { readTerm, termMax } from './fencing.ts';
import { createItemAwards, type KnownItem, type OpenItem, returnsPerItemMax } from './item-awards.ts';
import { loadMemberState, memberBucket } from './member-state.ts';
import type { MemberEffect, MemberInit, MemberInput } from './member-types.ts';
import { readHeartbeat } from './read-heartbeat.ts';
import { createRepeats } from './repeats.ts';

/** Heartbeats within one lease, so that two lost ones do no harm. */
export const beatsPerLease = 3;

export function createMember(init: MemberInit): Machine<MemberInput, MemberEffect> {
  const { self, coalition, asker } = init;
  const state = loadMemberState(init.saved);
  /** When each member last sent a message. It is not persisted, so a restart gives everyone a fresh lease. */
  const heardAtMs = new Map<Did, number>();
  const repeats = createRepeats();
  const items = createItemAwards(state);
  /** An award has overtaken the roster. A heartbeat makes the coordinator repeat it. */
  let hasMissedAward = false;
  return { step };

  function step(input: MemberInput): readonly MemberEffect[] {
    switch (input.type) {
      case 'invite-received':
        return answerInvite(input);
      case 'accept-invite':
        return state.phase === 'considering' ? join(input.atMs) : ignore('not-considering');
      case 'refuse-invite':
        return state.phase === 'considering' ? depart(input.reason) : ignore('not-considering');
      case 'award-received':
        hasMissedAward ||= readTerm(input.body.fencing) > state.term;
        return ignoreStranger(input.from) ?? followAward(input);
      case 'progress-received':
        return ignoreStranger(input.from) ?? recordHeartbeat(input);
      case 'result-received':
        return ignoreStranger(input.from) ?? recordReport(input.from, input.body);
      case 'failure-received':
        return ignoreStranger(input.from) ?? recordFailure(input);
      case 'review-received':
        return input.from === asker && state.phase === 'member'
          ? followReview(input)
          : ignore('foreign-review');
      case 'dissolve-received':
        return leaveTeam(input.from, input.body);
      case 'finish-item':
        return finishItem(input);
      case 'fail-item':
        return failItem(input);
      case 'leave':
        return state.phase === 'member' ? depart(input.reason) : ignore('not-a-member');
      case 'recovered':
        return recover(input.atMs);
      case 'timer-fired':
        return fire(input);
    }
  }

  function answerInvite(input: MemberInput & { type: 'invite-received' }): readonly MemberEffect[] {
    const { from, body, atMs } = input;
    if (body.coalition !== coalition || body.asker !== asker) return ignore('foreign-coalition');
    if (state.phase === 'ended')
      return from === asker && state.farewell !== null ? [decline(state.farewell)] : ignore('ended');
    if (from !== asker) return ignoreStranger(from) ?? judgeTakeover(from, body, atMs);
    if (state.phase === 'new') return consider(body);
    if (state.phase === 'considering') return ignore('duplicate');
    const isListed = body.members.some((member) => member.agent === self);
    if (!isListed) return [sendAccept()];
    return updateRoster(body, atMs);
  }

  function consider(body: Invite): readonly MemberEffect[] {
    state.phase = 'considering';
    state.roster = body;
    return [persist(), armTimer('end', body.endsAt + body.leaseMs), { type: 'consider-invite', body }];
  }

  function join(atMs: number): readonly MemberEffect[] {
    state.phase = 'member';
    return [persist(), armBeat(atMs), sendAccept()];
  }

  /**
   * Applies the requester's roster: members, coordinator and accepted items. It breaks ties between claims to the same
   * term.
   */
  function updateRoster(body: Invite, atMs: number): readonly MemberEffect[] {
    const known = state.roster!;
    const isNewLead =
      body.term > state.term || (body.term === state.term && body.coordinator !== state.coordinator);
    if (body.version <= known.version && !isNewLead) {
      const repeated = repeatUnconfirmed();
      return repeated.length > 0 ? repeated : ignore('stale-roster');
    }
    for (const member of body.members) if (!heardAtMs.has(member.agent)) heardAtMs.set(member.agent, atMs);
    if (body.version >= known.version) state.roster = body;
    const stopped = body.accepted.flatMap((task) => markAccepted(task));
    if (isNewLead) follow(body.coordinator ?? null, body.term, atMs);
    const beats = isNewLead && hasMissedAward ? [armTimer('beat', atMs)] : [];
    return persistThen([...stopped, ...beats, ...(isNewLead ? awardAgain() : []), ...reassign(atMs)]);
  }

  /**
   * Resends unconfirmed awards and results. A requester repeats its roster after a restart on either side, and may have
   * missed them. The next heartbeat could be a third of a lease away.
   */
  function repeatUnconfirmed(): readonly MemberEffect[] {
    const awarded = isLeading() ? openItems().filter(({ known }) => known.holder !== null) : [];
    return [
      ...awarded.map(({ task, known }) => sendAward(task, known, [asker])),
      ...Object.values(state.mine).flatMap(({ result }) => (result ? [sendResult(result)] : [])),
    ];
  }

  function follow(coordinator: Did | null, term: number, atMs: number): void {
    const before = state.coordinator;
    state.term = term;
    state.coordinator = coordinator;
    items.startTerm();
    if (coordinator) heardAtMs.set(coordinator, atMs);
    if (coordinator !== self) return;
    // Earlier heartbeats went to the previous coordinator, so give each member a fresh lease.
    for (const { agent } of state.roster!.members) if (agent !== before) heardAtMs.set(agent, atMs);
  }

  function markAccepted(task: MessageId): readonly MemberEffect[] {
    items.of(task).status = 'accepted';
    return drop(task, 'accepted');
  }

  function judgeTakeover(from: Did, body: Invite, atMs: number): readonly MemberEffect[] {
    if (body.coordinator !== from) return ignore('claim-for-another');
    if (body.term <= state.term) return ignore(from === state.coordinator ? 'duplicate' : 'stale-term');
    if (body.term > state.term + state.roster!.members.length) return [askForRoster()];
    follow(from, body.term, atMs);
    return [persist()];
  }

  /** Under a new term every open item is awarded again to its holder. */
  function awardAgain(): readonly MemberEffect[] {
    if (!isLeading()) return [];
    return openItems().flatMap(({ task, known }) =>
      known.holder && inRoster(known.holder) ? award(task, known, known.holder) : [],
    );
  }

  /** Reassigns items without a live holder. If no member can take one, the requester is notified. */
  function reassign(atMs: number): readonly MemberEffect[] {
    if (!isLeading()) return [];
    return openItems().flatMap(({ task, known }) => {
      const isHeld =
        known.holder !== null &&
        isAlive(known.holder, atMs) &&
        !items.isOverdue(known, atMs, state.roster!.itemMs);
      if (known.status === 'reported' || (isHeld && !known.avoid.includes(known.holder!))) return [];
      if (known.holder && !known.avoid.includes(known.holder)) known.avoid.push(known.holder);
      const able = state.roster!.members.filter((member) => isAlive(member.agent, atMs));
      const next = items.chooseHolder(task, state.roster!.items, able);
      if (next !== undefined && items.hasNumbersLeft()) return award(task, known, next);
      known.shortages += 1;
      // The requester had a whole lease to send a substitute, so members that failed or were silent may try again.
      if (known.shortages % (2 * beatsPerLease) === 0) known.avoid = [];
      const isDue = isRepeatDue(`shortage ${task} ${known.fencing}`, atMs);
      return isDue ? [reportShortage(task, known)] : [];
    });
  }

  function isRepeatDue(what: string, atMs: number): boolean {
    return repeats.isDue(what, atMs, state.roster!.leaseMs / beatsPerLease);
  }

  function award(task: MessageId, known: KnownItem, winner: Did): readonly MemberEffect[] {
    const isReported = winner === self && Boolean(state.mine[task]?.result);
    items.award(known, winner, state.term, isReported);
    const own = winner === self ? adopt(task, known.fencing) : drop(task, 'superseded');
    return [sendAward(task, known, [...others(), asker]), ...own];
  }

  function sendAward(task: MessageId, known: KnownItem, to: readonly Did[]): MemberEffect {
    const body: Award = {
      task,
      fencing: known.fencing,
      winner: known.holder!,
      bids: [],
      grant: nothing,
      bid: noBid,
    };
    return { type: 'send-award', to, body };
  }

  /** Continues an item under a new fencing number, and resends its result if there is one. */
  function adopt(task: MessageId, fencing: number): readonly MemberEffect[] {
    const own = state.mine[task];
    const result = own?.result ? { ...own.result, fencing } : null;
    state.mine[task] = { fencing, result };
    if (!own) return [{ type: 'start-item', task, fencing }];
    return result ? [sendResult(result)] : [];
  }

  function followAward(input: MemberInput & { type: 'award-received' }): readonly MemberEffect[] {
    const { from, body, atMs } = input;
    if (!state.roster!.items.some((item) => item.task === body.task)) return ignore('foreign-task');
    if (readTerm(body.fencing) > state.term) return [askForRoster()];
    if (from !== state.coordinator || readTerm(body.fencing) !== state.term) return ignore('stale-term');
    heardAtMs.set(from, atMs);
    const known = items.of(body.task);
    if (known.status === 'accepted') return ignore('already-accepted');
    if (body.fencing <= known.fencing)
      return ignore(body.fencing === known.fencing ? 'duplicate' : 'stale-fencing');
    known.fencing = body.fencing;
    known.holder = body.winner;
    known.status = 'awarded';
    return persistThen(body.winner === self ? adopt(body.task, body.fencing) : drop(body.task, 'superseded'));
  }

  function drop(task: MessageId, reason: string): readonly MemberEffect[] {
    const own = state.mine[task];
    delete state.mine[task];
    return own && !own.result ? [{ type: 'stop-item', task, reason }] : [];
  }

  /** Heartbeats run between the coordinator and the others; a higher term shows that we missed a claim. */
  function recordHeartbeat(input: MemberInput & { type: 'progress-received' }): readonly MemberEffect[] {
    const { from, body, atMs } = input;
    if (body.task !== coalition) return ignore('foreign-coalition');
    heardAtMs.set(from, atMs);
    const report = readHeartbeat(body.content);
    const isOtherLead = report.lead && from !== state.coordinator && body.fencing >= state.term;
    if (body.fencing > state.term || isOtherLead) return [askForRoster()];
    if (!isLeading()) return ignore('heard');
    const unaware = openItems().filter(
      ({ known }) =>
        known.holder === from && known.status === 'awarded' && !report.work.includes(known.fencing),
    );
    return unaware.length > 0
      ? unaware.map(({ task, known }) => sendAward(task, known, [from, asker]))
      : ignore('heard');
  }

  function recordReport(from: Did, body: Result): readonly MemberEffect[] {
    const known = items.find(body.task);
    if (!isLeading() || !known || known.holder !== from || known.fencing !== body.fencing)
      return ignore('stale-report');
    if (known.status !== 'awarded') return ignore('duplicate');
    known.status = 'reported';
    return [persist()];
  }

  function recordFailure(input: MemberInput & { type: 'failure-received' }): readonly MemberEffect[] {
    const { from, body, atMs } = input;
    const known = items.find(body.task);
    if (!isLeading() || !known || known.holder !== from || known.fencing !== body.fencing)
      return ignore('stale-report');
    known.avoid.push(from);
    known.status = 'awarded';
    return persistThen(reassign(atMs));
  }

  function followReview(input: MemberInput & { type: 'review-received' }): readonly MemberEffect[] {
    const { body, atMs } = input;
    const known = items.find(body.of);
    if (!known || known.status === 'accepted') return ignore('foreign-task');
    if (body.verdict === 'accept') {
      return persistThen(markAccepted(body.of));
    }
    if (body.fencing !== known.fencing) return ignore('stale-fencing');
    known.status = 'awarded';
    if (known.holder !== self) {
      known.returns += 1;
      return persistThen(reassign(atMs));
    }
    const own = state.mine[body.of];
    if (!own?.result) return ignore('duplicate');
    own.result = null;
    if (isLeading() && ++known.returns > returnsPerItemMax)
      return failItem({ type: 'fail-item', atMs, task: body.of, reason: 'returned', spent: nothing });
    const { content } = body;
    const again: MemberEffect = {
      type: 'start-item',
      task: body.of,
      fencing: own.fencing,
      ...(content === undefined ? {} : { revise: content }),
    };
    return [persist(), again];
  }

  function finishItem(input: MemberInput & { type: 'finish-item' }): readonly MemberEffect[] {
    const own = state.mine[input.task];
    if (state.phase !== 'member' || !own || own.result) return ignore('not-working');
    const { task, content, spent, complete, reason } = input;
    own.result = {
      task,
      fencing: own.fencing,
      content,
      spent,
      complete,
      ...(reason === undefined ? {} : { reason }),
    };
    if (isLeading()) items.of(task).status = 'reported';
    return [persist(), sendResult(own.result)];
  }

  function failItem(input: MemberInput & { type: 'fail-item' }): readonly MemberEffect[] {
    const own = state.mine[input.task];
    if (state.phase !== 'member' || !own || own.result) return ignore('not-working');
    const { task, reason, spent } = input;
    delete state.mine[task];
    const body: Failure = { task, fencing: own.fencing, reason, spent };
    if (!isLeading()) return [persist(), { type: 'send-failure', to: coordinatorOnly(), body }];
    items.of(task).avoid.push(self);
    return persistThen(reassign(input.atMs));
  }

  function leaveTeam(from: Did, body: Dissolve): readonly MemberEffect[] {
    if (from !== asker || body.coalition !== coalition) return ignore('foreign-coalition');
    if (state.phase === 'ended') return ignore('ended');
    return end([{ type: 'close-space', coalition }]);
  }

  function end(more: readonly MemberEffect[]): readonly MemberEffect[] {
    const tasks = Object.keys(state.mine) as MessageId[];
    const stopped = tasks.flatMap((task) => drop(task, 'over'));
    state.phase = 'ended';
    const timers = ['beat', 'end'].map(
      (name): CancelTimer => ({ type: 'cancel-timer', timer: timerName(name) }),
    );
    return [persist(), ...timers, ...stopped, ...more];
  }

  function recover(atMs: number): readonly MemberEffect[] {
    const roster = state.roster;
    if (!roster || state.phase === 'ended') return ignore('nothing-open');
    const timer = armTimer('end', roster.endsAt + roster.leaseMs);
    if (state.phase === 'considering') return [timer, { type: 'consider-invite', body: roster }];
    for (const member of roster.members) heardAtMs.set(member.agent, atMs);
    const work = Object.entries(state.mine).filter(([, own]) => !own.result);
    const started = work.map(
      ([task, own]): MemberEffect => ({ type: 'start-item', task: task as MessageId, fencing: own.fencing }),
    );
    return [timer, armBeat(atMs), ...started, askForRoster()];
  }

  function fire(input: TimerFired): readonly MemberEffect[] {
    if (state.phase === 'ended') return ignore('ended');
    if (input.timer === timerName('end')) return end([{ type: 'close-space', coalition }]);
    if (input.timer !== timerName('beat') || state.phase !== 'member') return ignore('stale-timer');
    return beat(input.atMs);
  }

  function beat(atMs: number): readonly MemberEffect[] {
    if (state.term === 0) return [armBeat(atMs), sendAccept()];
    const unheard = Object.values(state.mine).flatMap(({ result }) =>
      result && isRepeatDue(`result ${result.task} ${result.fencing}`, atMs) ? [sendResult(result)] : [],
    );
    const work = Object.values(state.mine).map((own) => own.fencing);
    const body: Progress = {
      task: coalition,
      fencing: state.term,
      share: 0,
      content: { work, lead: isLeading() },
    };
    const to = isLeading() ? [...others(), asker] : coordinatorOnly();
    const sent: MemberEffect = { type: 'send-progress', to, body };
    const duty = isLeading() ? reassign(atMs) : shouldClaim(atMs) ? claim(atMs) : [];
    const saved = duty.length > 0 ? [persist()] : [];
    return [
      ...saved,
      ...duty,
      ...(isLeading() ? announceReported(atMs) : []),
      armBeat(atMs),
      sent,
      ...unheard,
    ];
  }

  /** Announces the awards of results that await a verdict, in case the requester missed them. */
  function announceReported(atMs: number): readonly MemberEffect[] {
    const waiting = openItems().filter(
      ({ task, known }) =>
        known.status === 'reported' && known.holder && isRepeatDue(`award ${task} ${known.fencing}`, atMs),
    );
    return waiting.map(({ task, known }) => sendAward(task, known, [asker]));
  }

  /** The best ranked of the others claims after one silent lease, the next after two, and so on. */
  function shouldClaim(atMs: number): boolean {
    const { members, leaseMs } = state.roster!;
    if (state.coordinator === null || state.term >= termMax) return false;
    const rank = rankCoordinators(members.filter((m) => m.agent !== state.coordinator)).indexOf(self);
    return rank >= 0 && atMs - (heardAtMs.get(state.coordinator) ?? atMs) >= leaseMs * (rank + 1);
  }

  function claim(atMs: number): readonly MemberEffect[] {
    follow(self, state.term + 1, atMs);
    const body: Invite = { ...state.roster!, term: state.term, coordinator: self };
    return [{ type: 'send-invite', to: [...others(), asker], body }, ...awardAgain(), ...reassign(atMs)];
  }

  function reportShortage(task: MessageId, known: KnownItem): MemberEffect {
    const body: Failure = {
      task,
      fencing: Math.max(1, known.fencing),
      reason: 'no-member-left',
      spent: nothing,
    };
    return { type: 'send-failure', to: [asker], body };
  }

  function openItems(): readonly OpenItem[] {
    return items.open(state.roster!.items);
  }

  function isAlive(agent: Did, atMs: number): boolean {
    if (agent === self) return true;
    return inRoster(agent) && atMs - (heardAtMs.get(agent) ?? atMs) < state.roster!.leaseMs;
  }

  function inRoster(agent: Did): boolean {
    return state.roster!.members.some((member) => member.agent === agent);
  }

  function ignoreStranger(from: Did): readonly Ignored[] | undefined {
    if (state.phase !== 'member') return ignore(state.phase === 'ended' ? 'ended' : 'not-a-member');
    return inRoster(from) ? undefined : ignore('stranger');
  }

  function isLeading(): boolean {
    return state.coordinator === self;
  }

  function others(): Did[] {
    return state.roster!.members.map((member) => member.agent).filter((agent) => agent !== self);
  }

  function coordinatorOnly(): Did[] {
    return state.coordinator && state.coordinator !== self ? [state.coordinator] : [];
  }

  function sendResult(body: Result): MemberEffect {
    return { type: 'send-result', to: [asker, ...coordinatorOnly()], body };
  }

  function sendAccept(): MemberEffect {
    return { type: 'send-accept', to: asker, body: { coalition, version: state.roster!.version } };
  }

  /** Requests the current roster by accepting an old version, to which the requester replies with the latest. */
  function askForRoster(): MemberEffect {
    return { type: 'send-accept', to: asker, body: { coalition, version: 1 } };
  }

  function depart(reason: string): readonly MemberEffect[] {
    state.farewell = reason;
    return end([decline(reason)]);
  }

  function decline(reason: string): MemberEffect {
    return {
      type: 'send-decline',
      to: asker,
      body: { task: coalition, fencing: Math.max(1, state.term), reason },
    };
  }

  function armBeat(atMs: number): SetTimer {
    return armTimer('beat', atMs + Math.max(1, Math.floor(state.roster!.leaseMs / beatsPerLease)));
  }

  function armTimer(name: string, dueAtMs: number): SetTimer {
    return { type: 'set-timer', timer: timerName(name), dueAtMs };
  }

  function timerName(name: string): string {
    return `member/${coalition}/${name}`;
  }

  /** Prepends a persist effect. The effects are computed first, so that the persisted state includes their changes. */
  function persistThen(effects: readonly MemberEffect[]): readonly MemberEffect[] {
    return [persist(), ...effects];
  }

  function persist(): Persist {
    return { type: 'persist', bucket: memberBucket, key: coalition, value: JSON.stringify(state) };
  }
}
