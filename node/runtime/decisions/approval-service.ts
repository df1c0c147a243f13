/** The human approval queue: escalated questions, undecided votes, and messages held at an approval gate. */

import * as z from 'zod';
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { summariseAnswer } from '../../../protocol/decisions/approval-answer.ts';
import {
  type Approval,
  type ApprovalAnswer,
  admitApprover,
  approverMark,
  type DecisionRecord,
  decisionDomains,
  type Escalation,
  withdrawalAt,
} from '../../../protocol/decisions/index.ts';
import { accept, type Checked, type Refusal, refuse } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { createMessageId } from '../../../protocol/message-id.ts';
import type { Draft, EdgeMessageOf, Envelope, EnvelopeOf } from '../../../protocol/messages.ts';
import { answeredMark } from '../../../protocol/own-marks.ts';
import type { Identity } from '../../../protocol/privacy/index.ts';
import { signObject } from '../../../protocol/signing/signing.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';
import type { PeerCore, SealedEnvelope } from '../core/index.ts';
import { describeMessage } from '../core/index.ts';
import { type LocalAgent, type LocalAgents, type Speaker, sendError } from '../presence/index.ts';
import { findGate, type ListEntries, skipsInvitations } from './gates.ts';

export const approvalBucket = 'approvals';
/** Maximum number of pending and answered approvals. Heuristic: more than a person will read. */
const approvalsMax = 500;
/** Limit per agent or issued token, so that one client cannot fill the queue. A heuristic value. */
const waitingPerAgentMax = 100;

const reportedSchema = z.object({ verdict: z.enum(['approve', 'deny']), by: z.string().max(100).optional() });

type Vote = EdgeMessageOf<'vote'>;

/** One request for human approval. */
export interface PendingApproval {
  /** Id of the `escalate` envelope, or of the decision. */
  readonly id: string;
  readonly question: string;
  readonly options: readonly string[];
  readonly opinions?: unknown;
  readonly why?: string;
  readonly from: Did;
  readonly fromName?: string;
  /** Name of the issued token that the agent connected with. */
  readonly tokenName?: string;
  /** That of the agent's part. */
  readonly audience?: readonly string[];
  readonly space?: string;
  /** The task id or job space id that the agent gave in `ext.work`. */
  readonly work?: string;
  /** Integer Unix ms. */
  readonly at: number;
  /** For a decision: its hash, which the signed approval refers to. */
  readonly decisionHash?: string;
  /** For a message held at a gate: the signed message text. */
  readonly held?: string;
  /** For a vote held at a gate. The node signs its ballot after the approval. */
  readonly heldVote?: Vote;
  readonly answer?: ApprovalAnswer;
}

export interface HeldListener {
  /** Called when a person approves or denies a held message. */
  onHeldAnswered(agent: LocalAgent, message: SealedEnvelope, answer: ApprovalAnswer): void;
}

export interface ApprovalServiceComponents {
  readonly core: PeerCore;
  readonly local: LocalAgents;
  readonly speaker: Speaker;
  readonly heldListener: HeldListener;
  readonly findOperator: () => LocalAgent;
  readonly listEntries: ListEntries;
  readonly onVoteApproved: (voter: LocalAgent, vote: Vote) => void;
}

export interface ApprovalServiceInit {
  /** Message types and action names that need human approval. @default none */
  readonly gates?: readonly string[] | undefined;
}

export interface ApprovalService {
  /** Returns an error if the message needs approval and the agent's share of the queue is full. */
  admit(agent: Did, envelope: Envelope): Checked<undefined>;
  /** Holds a message that matches a gate. Returns false if the message may be sent now. */
  hold(agent: LocalAgent, message: SealedEnvelope): boolean;
  /** Holds a vote for which the gate `accept` has had no acceptance to hold. Returns false if it may be cast now. */
  holdVote(voter: LocalAgent, vote: Vote, opening: Envelope): Checked<boolean>;
  /** Queues a question that a local agent escalated. */
  queue(envelope: Envelope): void;
  /** Queues a decision that a local agent opened and that ended without a result. */
  queueDecision(asker: LocalAgent, decision: DecisionRecord, escalation: Escalation): void;
  /** Closes a request whose agent stopped waiting, so that nobody gives an answer that has no effect. */
  withdraw(cancel: EnvelopeOf<'cancel'>): void;
  /** The agent through which this node's operators answer. */
  findOperator(): LocalAgent;
  /** Newest first. */
  list(): readonly PendingApproval[];
  /** Records a person's answer and sends the requesting agent a signed `approve` message. */
  answer(
    id: string,
    answer: Omit<ApprovalAnswer, 'at' | 'approval' | 'approver'>,
    who?: Identity,
  ): Checked<PendingApproval>;
}

export function createApprovalService(
  {
    core,
    local,
    speaker,
    heldListener,
    findOperator,
    listEntries,
    onVoteApproved,
  }: ApprovalServiceComponents,
  init: ApprovalServiceInit = {},
): ApprovalService {
  const waiting = new Map<string, PendingApproval>();
  for (const row of core.store.scan(approvalBucket, '', '', Number.MAX_SAFE_INTEGER)) {
    waiting.set(row.key, JSON.parse(row.value as string));
  }

  const gateOf = (envelope: Envelope) => findGate(new Set(init.gates), envelope, listEntries);

  function tokenOf(agent: Did): string | undefined {
    const access = local.get(agent)?.link?.access;
    return access?.hash === undefined ? undefined : access.name;
  }

  function keep(asked: PendingApproval): void {
    const tokenName = tokenOf(asked.from);
    const audience = local.get(asked.from)?.link?.access?.part?.audience;
    const approval = {
      ...(tokenName !== undefined && { tokenName }),
      ...(audience && { audience }),
      ...asked,
    };
    waiting.set(approval.id, approval);
    core.turn.persist(approvalBucket, approval.id, JSON.stringify(approval));
    if (waiting.size <= approvalsMax) return;
    const oldest = [...waiting.values()].find((other) => other.answer !== undefined) ?? approval;
    waiting.delete(oldest.id);
    core.turn.persist(approvalBucket, oldest.id, null);
  }

  function findCapacity(agent: Did): Checked<undefined> {
    const open = [...waiting.values()].filter((approval) => approval.answer === undefined);
    const token = tokenOf(agent);
    const own = open.filter(
      (approval) => approval.from === agent || (token !== undefined && approval.tokenName === token),
    ).length;
    if (open.length < approvalsMax && own < waitingPerAgentMax) return accept(undefined);
    const what = `${open.length} approval requests are pending at this node, ${own} of them from this agent or its token`;
    return refuse('AMP-1861', `${what}: this request was rejected, and nothing was done.`, 'type');
  }

  function admit(agent: Did, envelope: Envelope): Checked<undefined> {
    const isQuestion = envelope.type === 'escalate' && envelope.to === undefined;
    const needsDecision = () => isQuestion || gateOf(envelope) !== undefined;
    if (waiting.has(envelope.id) || !needsDecision()) return accept(undefined);
    return findCapacity(agent);
  }

  function queue(envelope: Envelope): void {
    if (envelope.type !== 'escalate' || waiting.has(envelope.id)) return;
    keep({
      id: envelope.id,
      question: envelope.question,
      options: envelope.options ?? [],
      ...(envelope.opinions === undefined ? {} : { opinions: envelope.opinions }),
      from: envelope.from as Did,
      ...(envelope.name === undefined ? {} : { fromName: envelope.name }),
      ...(typeof envelope.ext?.work === 'string' ? { work: envelope.ext.work } : {}),
      ...(envelope.space === undefined ? {} : { space: envelope.space }),
      at: core.clock.nowMs(),
    });
    core.note({
      kind: 'approval-asked',
      id: envelope.id,
      from: envelope.from,
      question: cutText(envelope.question, 160),
    });
  }

  function withdraw({ from, task, reason, ext }: EnvelopeOf<'cancel'>): void {
    const approval = waiting.get(task);
    if (approval?.from !== from || approval.answer !== undefined) return;
    const at = core.clock.nowMs();
    const reported = reportedSchema.safeParse(ext?.[answeredMark]).data;
    // A held message or a decision can only be answered at this node.
    if (
      reported === undefined ||
      (approval.held ?? approval.heldVote ?? approval.decisionHash) !== undefined
    ) {
      return keep({ ...approval, answer: withdrawalAt(at, reason) });
    }
    const { verdict, by } = reported;
    keep({
      ...approval,
      answer: { verdict, ...(by && { by }), ...(reason && { reason }), at, isReported: true },
    });
  }

  function hold(agent: LocalAgent, { envelope, text }: SealedEnvelope): boolean {
    const gate = gateOf(envelope);
    if (gate === undefined) return false;
    // A requester repeats its opening ballot after a reconnection. Hold only the first copy.
    if (envelope.type === 'ballot' && isOpeningHeld(agent, envelope.decision)) return true;
    const { id, context, space } = envelope;
    keep({
      id,
      question: `May ${agent.name} do "${gate}"?`,
      options: [],
      opinions: {
        action: gate,
        ...withoutGaps(describeMessage(envelope)),
        ...(context === undefined ? {} : { context }),
        ...(envelope.type === 'ballot' && { decision: envelope.decision, question: envelope.question }),
      },
      why: 'a gate of this node',
      from: agent.did,
      fromName: agent.name,
      ...(space === undefined ? {} : { space }),
      at: core.clock.nowMs(),
      held: text,
    });
    core.note({ kind: 'message-held', id, from: agent.did, gate });
    return true;
  }

  function isOpeningHeld(asker: LocalAgent, decision: string): boolean {
    return [...waiting.values()].some(
      ({ from, answer, opinions }) =>
        from === asker.did && !answer && fieldsOf(opinions).decision === decision,
    );
  }

  function holdVote(voter: LocalAgent, vote: Vote, opening: Envelope): Checked<boolean> {
    const gate = 'accept';
    if (opening.type !== 'ballot' || opening.from === voter.did) return accept(false);
    if (!init.gates?.includes(gate) || !skipsInvitations(opening, listEntries)) return accept(false);

    // A voter repeats its vote after a reconnection. Hold only the first copy.
    const isKnown = [...waiting.values()].some(
      ({ from, heldVote }) => from === voter.did && heldVote?.decision === vote.decision,
    );
    if (isKnown) return accept(true);
    const capacity = findCapacity(voter.did);
    if (!capacity.ok) return capacity;

    const at = core.clock.nowMs();
    const id = createMessageId(at, core.rng);
    keep({
      id,
      question: `May ${voter.name} do "${gate}"?`,
      options: [],
      opinions: { action: gate, type: 'vote', question: opening.question, choice: vote.choice },
      why: 'a gate of this node',
      from: voter.did,
      fromName: voter.name,
      space: opening.space!,
      at,
      heldVote: vote,
    });
    core.note({ kind: 'message-held', id, from: voter.did, gate });
    return accept(true);
  }

  function queueDecision(asker: LocalAgent, decision: DecisionRecord, escalation: Escalation): void {
    if (waiting.has(decision.id)) return;
    const capacity = findCapacity(asker.did);
    if (!capacity.ok) return sendError(asker, capacity.refusal, decision.id);
    keep({
      id: decision.id,
      question: decision.question,
      options: decision.options,
      opinions: escalation.options,
      why: escalation.why,
      from: asker.did,
      fromName: asker.name,
      space: decision.space,
      at: core.clock.nowMs(),
      decisionHash: escalation.decision,
    });
    core.note({
      kind: 'approval-asked',
      id: decision.id,
      from: asker.did,
      question: cutText(decision.question, 160),
    });
  }

  function answer(
    id: string,
    given: Parameters<ApprovalService['answer']>[1],
    who: Identity = { agent: core.self, signer: core.self, node: core.self, groups: [] },
  ): Checked<PendingApproval> {
    const pending = waiting.get(id);
    if (pending === undefined) return refuse('AMP-1859', `No approval request has the id ${id}.`, 'id');
    if (pending.answer?.isWithdrawn) return refuse('AMP-1859', `${id} was ${pending.answer.reason}.`, 'id');
    if (pending.answer !== undefined) {
      return refuse('AMP-1859', `${id} was answered already. ${summariseAnswer(pending.answer)}.`, 'id');
    }
    const admitted = admitApprover({ ...who, machine: core.nameOfNode(core.self) }, pending.opinions);
    if (!admitted.ok) return admitted;

    const approver = admitted.value;
    const { verdict, option, reason } = given;
    if (option !== undefined && !pending.options.includes(option)) {
      return refuse('AMP-1855', `The options are ${pending.options.join(', ')}.`, 'option');
    }
    if (pending.decisionHash !== undefined && verdict === 'approve' && option === undefined) {
      return refuse('AMP-1855', `Choose one of ${pending.options.join(', ')}.`, 'option');
    }
    const operator = findOperator();
    const at = core.clock.nowMs();
    const approval =
      option === undefined ? undefined : signApproval(pending, operator, { option, reason, at });
    const answered: PendingApproval = {
      ...pending,
      answer: { ...given, approver, at, ...(approval === undefined ? {} : { approval }) },
    };
    // An asker that gets no name calls the approver the operator.
    const isNamed = given.by !== undefined && given.by !== 'operator';
    const ext = { ...(approver.isListed && { [approverMark]: approver }), ...(isNamed && { by: given.by }) };
    keep(answered);
    speaker.post(operator, {
      type: 'approve',
      id: createMessageId(at, core.rng),
      to: pending.from,
      of: id as MessageId,
      ...(Object.keys(ext).length > 0 && { ext }),
      verdict,
      ...(option === undefined ? {} : { option }),
      ...(reason === undefined ? {} : { reason }),
      ...(approval === undefined ? {} : { context: { approval: approval as Record<string, unknown> } }),
    } as Draft);
    core.note({ kind: 'approval-given', id, verdict, option, reason, by: given.by, approver });
    release(pending, answered.answer!);
    return accept(answered);
  }

  /** Passes on what a gate has held, or tells its sender of the denial. */
  function release({ from, held, heldVote }: PendingApproval, given: ApprovalAnswer): void {
    const sender = local.get(from);
    if (sender === undefined) return;

    const isApproved = given.verdict === 'approve';
    if (heldVote !== undefined && isApproved) onVoteApproved(sender, heldVote);
    else if (heldVote !== undefined) sendError(sender, describeDenial(given), heldVote.decision);
    if (held === undefined) return;

    const envelope = JSON.parse(held) as SealedEnvelope['envelope'];
    heldListener.onHeldAnswered(sender, { envelope, text: held }, given);
    // The requester waits for its vote, and does not know the id of the message that opens it.
    if (envelope.type === 'ballot' && !isApproved) {
      sendError(sender, describeDenial(given), envelope.decision);
    }
  }

  function signApproval(
    approval: PendingApproval,
    operator: LocalAgent,
    { option, reason, at }: { option: string; reason: string | undefined; at: number },
  ): Approval | undefined {
    if (approval.decisionHash === undefined || approval.space === undefined) return undefined;
    return signObject(core.keys, operator.did, decisionDomains.approval, {
      record: 'approval' as const,
      mesh: core.mesh,
      space: approval.space,
      decision: approval.decisionHash,
      option,
      person: operator.did,
      ...(reason === undefined ? {} : { reason }),
      at,
    });
  }

  return {
    admit,
    hold,
    holdVote,
    queue,
    queueDecision,
    withdraw,
    findOperator,
    list: () => [...waiting.values()].reverse(),
    answer,
  };
}

/** The error for the sender of a held message that a person has denied. */
export function describeDenial({ reason = 'no reason given' }: ApprovalAnswer): Refusal {
  return { code: 'AMP-1860', message: `A person denied it: ${reason}.`, path: 'type' };
}

function withoutGaps(facts: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(facts).filter(([, value]) => value !== undefined));
}
