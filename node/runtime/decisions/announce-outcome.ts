/** Tells the event log, this node's agents and the other nodes how a vote has ended. */
import type { Did } from '../../../protocol/brand.ts';
import type { AgreementFile, Evidence } from '../../../protocol/consensus/index.ts';
import { smallSpaceMax } from '../../../protocol/crowds.ts';
import { closeDecision, gatherEscalation } from '../../../protocol/decisions/index.ts';
import type { Draft } from '../../../protocol/messages.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';
import { listedMax } from '../../../protocol/timeline/index.ts';
import type { PeerCore } from '../core/index.ts';
import { isVoteOnly } from '../delivery/index.ts';
import { type LocalAgent, type LocalAgents, type Speaker, sendDecisionEvent } from '../presence/index.ts';
import type { ApprovalService } from './approval-service.ts';
import type { DecisionOutcome, KnownDecision } from './decision-store.ts';
import type { VoteEnd } from './describe-outcome.ts';
import type { DirectVotes } from './direct-votes.ts';
import { listVoters } from './list-voters.ts';
import { fitsEntry } from './vote-size.ts';

export interface AnnounceComponents {
  readonly core: PeerCore;
  readonly local: LocalAgents;
  readonly speaker: Speaker;
  readonly approvals: ApprovalService;
  readonly direct: DirectVotes;
}

export function announceOutcome(
  parts: AnnounceComponents,
  known: KnownDecision,
  outcome: DecisionOutcome,
  end: VoteEnd,
): void {
  const { core, local } = parts;
  const isAskerHere = local.get(known.opened.decision.asker as Did) !== undefined;
  const { certificate: _, absent: _absent, ...facts } = outcome;
  const missing = isAskerHere ? listVoters(known).filter(({ choice }) => !choice) : [];
  core.note({
    kind: 'decided',
    ...facts,
    question: cutText(outcome.question, 160),
    asker: known.opened.decision.asker,
    ...(missing.length > 0 && {
      missing: missing.slice(0, listedMax).map(({ voter }) => voter),
      missingCount: missing.length,
    }),
  });
  core.turn.afterCommit(() => {
    const { asker, voters, space } = known.opened.decision;
    for (const agent of audience(local, known)) {
      if (outcome.isDirect && agent.did !== asker) continue;
      const isBrief = voters.length > smallSpaceMax && agent.did !== asker && isVoteOnly(agent, space);
      sendDecisionEvent(agent, { kind: 'decided', ...(isBrief ? facts : outcome) });
    }
  });
  if (isAskerHere) publish(parts, known, outcome, end);
}

/**
 * Posts the outcome to the space as the requester. Escalates an undecided vote to a person if the opening asked for
 * it.
 */
function publish(
  parts: AnnounceComponents,
  known: KnownDecision,
  outcome: DecisionOutcome,
  { file }: VoteEnd,
): void {
  const { core, local, speaker, approvals, direct } = parts;
  if (outcome.isDirect) return direct.sendOutcome(known);

  const asker = local.get(known.opened.decision.asker as Did)!;
  const { decision, space, certificate } = outcome;
  speaker.post(asker, {
    type: 'decided',
    space,
    decision,
    outcome: outcome.outcome,
    // The requester gets the certificate in any case, with its event.
    certificate: [certificate, file].find(fitsEntry),
  } as Draft);
  if (outcome.outcome !== 'undecided' || known.opened.opening.escalate !== true) return;
  const { decision: record, hash } = known.opened;
  const count = closeDecision(core.keys, {
    decision: record,
    ballots: [...known.ballots.values()].flat(),
  });
  approvals.queueDecision(asker, record, gatherEscalation(count, hash, outcome.reason ?? 'undecided'));
}

function audience(local: LocalAgents, { opened }: KnownDecision): readonly LocalAgent[] {
  const { decision, roster } = opened;
  // A witness only lends its node a key. The agent itself takes no part, and may be anybody's.
  const members = roster?.record.members.filter(({ witness }) => !witness) ?? [];
  const named = [...decision.voters, ...members].map((member) => member.did);
  const all = new Set([...named, decision.asker]);
  return [...all].flatMap((did) => local.get(did as Did) ?? []);
}

export function announceLie(
  { core, local }: Pick<AnnounceComponents, 'core' | 'local'>,
  known: KnownDecision,
  culprit: Did,
  evidence: Evidence,
  file: AgreementFile,
): void {
  const { decision } = known.opened;
  core.note({ kind: 'lie-proved', decision: decision.id, culprit, lie: evidence.kind });
  for (const agent of audience(local, known)) {
    sendDecisionEvent(agent, {
      kind: 'lie-proved',
      decision: decision.id,
      culprit,
      lie: evidence.kind,
      certificate: file,
    });
  }
}
