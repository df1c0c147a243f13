/**
 * The plan of a consensus calibration, shared by real and simulated runs: who proposes, who fails, and what is
 * recorded.
 */
import type { VoteFault } from '../../node/runtime/decisions/index.ts';
import {
  type AgreementFile,
  type ConsensusMessage,
  checkRoster,
  openInstance,
  proposerIndex,
  rosterMin,
  verifyAgreement,
} from '../../protocol/consensus/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Keys } from '../../protocol/ports.ts';
import { ticksPerMs } from '../clock/ticks.ts';
import type { LinkSettings } from '../network/link-model.ts';
import { linkPeers } from '../peers/index.ts';
import { checkLiveLink } from './live-plan.ts';

export interface DecisionPlan {
  readonly seed: number;
  readonly link: LinkSettings;
  /** The roster size. Each member runs on its own node. */
  readonly memberCount: number;
  /**
   * Decisions measured per situation. After a crash there are three times as many, so that each member gets to propose.
   */
  readonly decisionCount: number;
  /** Pause after the last member learns an outcome, so that decisions never overlap. */
  readonly pauseMs: number;
}

/** The situations, run in this order on one mesh. The crashed member does not return. */
export const decisionSituations = ['all well', 'first proposer silent', 'one crashed'] as const;
export type DecisionSituation = (typeof decisionSituations)[number];

/** The outcome of one decision, as one member received it. */
export interface HeardDecision {
  readonly situation: DecisionSituation;
  readonly decision: string;
  readonly member: number;
  /** The ms from the question to the outcome at this member. */
  readonly tookMs: number;
  /** How many rounds the decision took, or 0 if it stayed undecided. */
  readonly rounds: number;
  /** Whether the first proposer has crashed. */
  readonly isProposerDown: boolean;
}

/** Unmeasured decisions at the start, which open connections and streams. */
export const warmUpCount = 2;
/** The time limit of a decision in ms. It allows at least ten rounds. */
export const decisionLimitMs = 20_000;
/** Additional time allowed for the outcome to reach all members. */
export const newsLimitMs = 5_000;
/** Largest roster, chosen so that the test machine's CPU does not dominate the measurement. */
const membersMax = 16;

/** @throws AmpError AMP-1903 for an invalid roster size, or link settings that real connections cannot emulate. */
export function checkDecisionPlan({ memberCount, link }: DecisionPlan): void {
  checkLiveLink(link);
  const { kind } = link.latency;
  const refuse = (what: string) => {
    throw new AmpError('AMP-1903', `Decisions cannot be compared: ${what}.`, { mode: 'live' });
  };
  if (memberCount < rosterMin || memberCount > membersMax) {
    refuse(`the number of members is ${memberCount}, but must be from ${rosterMin} to ${membersMax}`);
  }
  if (kind === 'regions' || kind === 'geographic') refuse(`a latency of kind ${kind} is not supported`);
}

export function countDecisions(plan: DecisionPlan, situation: DecisionSituation): number {
  return plan.decisionCount * (situation === 'one crashed' ? 3 : 1);
}

/** Returns the member that requests a decision. All members take turns except the last, which crashes. */
export function askerOf(plan: DecisionPlan, decision: number): number {
  return decision % (plan.memberCount - 1);
}

export function crashingMember(plan: DecisionPlan): number {
  return plan.memberCount - 1;
}

/** Returns the mean one-way delay of all links in ms, including jitter. */
export function meanLinkMs({ seed, link, memberCount }: DecisionPlan): number {
  const model = linkPeers(seed, link, memberCount);
  const drawCount = 100;
  let ticks = 0;
  for (let from = 0; from < memberCount; from++) {
    for (let to = 0; to < memberCount; to++) {
      if (from !== to) for (let i = 0; i < drawCount; i++) ticks += model.delayTicks(from, to, 500, 0);
    }
  }
  return ticks / drawCount / memberCount / (memberCount - 1) / ticksPerMs;
}

/** The callbacks through which a member agent sends messages and reports outcomes. */
export interface MemberVoice {
  readonly send: (message: Readonly<Record<string, unknown>> & { readonly type: string }) => void;
  /** Called when this member learns the outcome of a decision. */
  readonly decided: (decision: string, file: unknown) => void;
}

/**
 * The behaviour of every member: it accepts invitations, votes at once for the same option, and reports the outcome.
 */
export function answerAsMember(
  message: Readonly<Record<string, unknown>> & { readonly type: string },
  { send, decided }: MemberVoice,
): void {
  const vote = (decision: unknown) => send({ type: 'vote', decision, choice: [decisionOptions[0]] });
  if (message.type === 'invite') {
    send({ type: 'accept', to: message.from, space: message.space, invitation: message.id });
  }
  if (message.type === 'ballot') vote(message.decision);
  if (message.type !== 'event') return;
  const event = message.event as { kind?: string; decision?: string; certificate?: unknown };
  // The requester does not receive a ballot for its own question, so it votes here.
  if (event.kind === 'asked') vote(event.decision);
  if (event.kind === 'decided') decided(event.decision!, event.certificate);
}

const decisionOptions = ['ship', 'polish'];

export function questionOf(space: string, decision: string, nowMs: number) {
  return {
    type: 'decide',
    decision,
    space,
    question: 'Is the work good enough?',
    options: decisionOptions,
    rule: 'byzantine',
    deadlineAt: Math.ceil(nowMs) + decisionLimitMs,
  };
}

/**
 * Reads the number of rounds and the first proposer from a member's certificate.
 * @throws AmpError AMP-1906 when the certificate does not verify.
 */
export function readDecision(
  keys: Keys,
  input: unknown,
): { readonly rounds: number; readonly firstProposer: string } {
  const verified = verifyAgreement(keys, input);
  const roster = checkRoster(keys, (input as AgreementFile).roster);
  if (!verified.ok || !roster.ok) {
    throw new AmpError('AMP-1906', 'A member received a decision with an invalid certificate.');
  }
  const instance = openInstance(keys, roster.value);
  const { node } = roster.value.record.members[proposerIndex(instance, 0)]!;
  return { rounds: verified.value.kind === 'decision' ? verified.value.round! + 1 : 0, firstProposer: node };
}

/** A fault that makes a node send nothing in each consensus instance where it is the first proposer. */
export function silenceFirstProposer(isOn: () => boolean): VoteFault {
  const silentIn = new Set<string>();
  return ({ message }) => {
    if (!isOn()) return message;
    if (message.type === 'proposal' && message.proposal.round === 0) silentIn.add(message.proposal.instance);
    return silentIn.has(instanceOf(message) ?? '') ? undefined : message;
  };
}

function instanceOf(message: ConsensusMessage): string | undefined {
  if (message.type === 'vote') return message.vote.instance;
  if (message.type === 'proposal') return message.proposal.instance;
  if (message.type === 'certificate') return message.certificate.votes[0]?.instance;
  return undefined;
}
