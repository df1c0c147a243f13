/**
 * Vote counting for the `byzantine` rule. Every voter's node collects all ballots, and BFT consensus selects one {@link
 * BallotCertificate}. The result is backed by signed ballots from all but f voters, so no single node can forge it.
 */
import type { Did } from '../../../protocol/brand.ts';
import type { AgreementFile, Evidence } from '../../../protocol/consensus/index.ts';
import {
  type BallotCertificate,
  ballotCertificateSchema,
  closeDecision,
  consensusMs,
  hashDecision,
  tally,
  verifyBallotCertificate,
} from '../../../protocol/decisions/index.ts';
import { matchReceived } from '../../../protocol/decode.ts';
import { type Checked, refuse } from '../../../protocol/errors.ts';
import type { Keys } from '../../../protocol/ports.ts';
import type { PeerCore } from '../core/index.ts';
import type { ConsensusService } from './consensus-service.ts';
import type { OpenedDecision } from './decision-opening.ts';
import { ballotsCloseAtOf, type KnownDecision, listValidBallots } from './decision-store.ts';
import type { VoteEnd } from './describe-outcome.ts';
import { fitsProposal } from './vote-size.ts';

export interface CountAgreementComponents {
  readonly core: PeerCore;
  readonly consensus: ConsensusService;
  readonly onEnd: (known: KnownDecision, end: VoteEnd) => void;
  readonly onLie: (known: KnownDecision, culprit: Did, evidence: Evidence, file: AgreementFile) => void;
}

/** A member with too few ballots for a count waits only this long for another's, after the ballots' deadline. */
const listenMs = 2_000;

/** Joins the consensus on a vote's count, if this node is a member and has not joined yet. */
export function agreeOnCount(components: CountAgreementComponents, known: KnownDecision): void {
  const { core, consensus, onEnd, onLie } = components;
  const { opened, ballots } = known;
  const { roster, decision, opening } = opened;
  const self = roster?.record.members.find((member) => member.node === core.self);
  if (roster === undefined || self === undefined) return;

  const hasEnough = ballots.size >= opened.ballotsMin;
  const overtimeMs = hasEnough ? consensusMs : listenMs;
  const deadlineAtMs = opened.hasTerms
    ? ballotsCloseAtOf(known) + overtimeMs
    : known.toLocalTime(decision.closesAt);

  const count = hasEnough
    ? closeDecision(core.keys, { decision, ballots: [...ballots.values()].flat() })
    : undefined;
  // The other members have nearly the same ballots, so waiting for the deadline would not help.
  const isTooLarge = count !== undefined && !fitsProposal(count);

  consensus.open({
    roster,
    attachments: opening.attachments.filter((attachment) =>
      roster.record.members.some((member) => member.did === attachment.agent),
    ),
    self: self.did as Did,
    candidate: isTooLarge ? undefined : count,
    isValid: (value) => checkCount(core.keys, opened, value).ok,
    isUnwanted: (value) => omitsDecisiveBallot(known, value),
    openedAtMs: known.toLocalTime(opening.openedAt),
    deadlineAtMs: isTooLarge ? Math.min(deadlineAtMs, core.clock.nowMs() + listenMs) : deadlineAtMs,
    onDecision: (agreed, file) => onEnd(known, { file, count: agreed.proposed.value as BallotCertificate }),
    onUndecided: (level, file) => onEnd(known, { file, level, isTooLarge }),
    onEvidence: (culprit, evidence, file) => onLie(known, culprit, evidence, file),
    onFinish: () => core.countIgnored('consensus', 'finished'),
  });
}

/** Checks that a count is for this decision, and has enough validly signed ballots and the right outcome. Pure. */
export function checkCount(keys: Keys, opened: OpenedDecision, value: unknown): Checked<BallotCertificate> {
  const count = verifyBallotCertificate(keys, value);
  if (!count.ok) return count;

  const { decision, ballots, equivocations, tieBreak } = count.value;
  if (hashDecision(keys, decision) !== opened.hash) {
    return refuse('AMP-1852', 'The count belongs to another vote.', 'decision');
  }
  if (tieBreak !== undefined) return refuse('AMP-1852', 'A BFT vote has no tie-break.', 'tieBreak');

  const hasQuorum = ballots.length + equivocations.length >= opened.ballotsMin;
  return hasQuorum ? count : refuse('AMP-1852', 'The count has too few ballots.', 'ballots');
}

/** Whether the ballots that this node holds, and that a count lacks, would change its outcome. */
function omitsDecisiveBallot(known: KnownDecision, value: unknown): boolean {
  const count = matchReceived(ballotCertificateSchema, value);
  if (!count.ok) return false;

  const { ballots, equivocations } = count.value;
  const listed = new Set([...ballots, ...equivocations.flat()].map(({ voter }) => voter));
  const omitted = listValidBallots(known).filter(({ voter }) => !listed.has(voter));
  const describe = (some: typeof ballots) => JSON.stringify(tally(known.opened.decision, some));
  return describe(ballots) !== describe([...ballots, ...omitted]);
}
