/** `ampmesh certificate verify <file>`: check an outcome with its file alone, without a node and a network. */

import type { Did } from '../protocol/brand.ts';
import { outcomeSignature, type TeamOutcome, teamOutcomeSchema } from '../protocol/coalition/index.ts';
import { type VerifiedAgreement, verifyAgreement } from '../protocol/consensus/index.ts';
import {
  type BallotCertificate,
  type CertifiedVoter,
  checkExpectedVoters,
  type JudgedCount,
  judgeCount,
  listCertifiedVoters,
  readKeyProofs,
  verifyBallotCertificate,
} from '../protocol/decisions/index.ts';
import { envelopeDomain, matchSchema } from '../protocol/decode.ts';
import { accept, type Checked, refuse } from '../protocol/errors.ts';
import { fieldsOf } from '../protocol/fields-of.ts';
import { printableLine } from '../protocol/formatting/printable.ts';
import { type JsonObject, readJsonObject } from '../protocol/json.ts';
import type { Keys } from '../protocol/ports.ts';
import { signingBytes } from '../protocol/signing/canonical.ts';
import { checkSignature } from '../protocol/signing/signing.ts';

/** Size limit of a certificate: more than a roster of 31 with attachments and a 64 KiB value needs. */
const fileBytesMax = 1024 * 1024;
/** The maximum length of a line, so that a long question does not push the verdict off the screen. */
const lineCharsMax = 500;

/** What the certificate of a vote proves. */
export interface VerifiedCount extends JudgedCount {
  readonly count: BallotCertificate;
  readonly voters: readonly CertifiedVoter[];
  /** Whether the keys of all voters are proven. */
  readonly isProven: boolean;
}

export type VerifiedCertificate = VerifiedFile & { readonly vote?: VerifiedCount };

type VerifiedFile =
  | { readonly type: 'agreement'; readonly agreement: VerifiedAgreement; readonly text: string }
  | { readonly type: 'team-outcome'; readonly team: TeamOutcome; readonly text: string }
  | { readonly type: 'result'; readonly text: string }
  | { readonly type: 'ballots'; readonly ballots: BallotCertificate; readonly text: string };

type VerifyKeys = Pick<Keys, 'verify' | 'hash'>;

/**
 * Verifies the JSON text of a certificate file. The result's `text` summarises what the certificate proves.
 * @param expected the DIDs that must be exactly its voters, each with a proven key
 * @param machinesMin the least number of machines that must have cast its ballots
 */
export function verifyCertificateFile(
  json: string,
  keys: VerifyKeys,
  expected?: readonly string[],
  machinesMin?: number,
): Checked<VerifiedCertificate> {
  const object = readJsonObject(json, fileBytesMax);
  if (!object.ok) return object;

  const verified = verifyObject(object.value, keys);
  if (!verified.ok || (expected ?? machinesMin) === undefined) return verified;

  const { vote } = verified.value;
  if (vote === undefined) return refuse('AMP-1852', 'The certificate holds no count of ballots.', 'voters');
  if ((vote.machineCount ?? 0) < (machinesMin ?? 0)) {
    const shown = vote.machineCount ?? 'an unknown number';
    return refuse(
      'AMP-1852',
      `The ballots came from too few machines: ${shown} instead of ${machinesMin}.`,
      'machines',
    );
  }

  if (expected === undefined) return verified;
  const checked = checkExpectedVoters(vote.voters, expected);
  return checked.ok ? verified : checked;
}

function verifyObject(file: JsonObject, keys: VerifyKeys): Checked<VerifiedCertificate> {
  if (file.certificate === 'ballots') {
    const checked = verifyCount(file, file, keys, 0);
    if (!checked.ok) return checked;
    const vote = checked.value;
    return accept({ type: 'ballots', ballots: vote.count, vote, text: describeBallots(vote) });
  }
  if (file.record === 'team-outcome') return verifyTeamOutcome(file, keys);
  if (file.type === 'result') return verifyResult(file, keys);
  return verifyAgreedValue(file, keys);
}

/** An agreement on a count of ballots is valid only if that count is. */
function verifyAgreedValue(file: JsonObject, keys: VerifyKeys): Checked<VerifiedCertificate> {
  const verified = verifyAgreement(keys, file);
  if (!verified.ok) return verified;
  const agreement = verified.value;
  if (fieldsOf(agreement.value).certificate !== 'ballots') {
    return accept({ type: 'agreement', agreement, text: describeAgreement(agreement) });
  }

  const committeeSize = agreement.label === 'byzantine' ? agreement.memberCount : 0;
  const checked = verifyCount(agreement.value, file, keys, committeeSize);
  if (!checked.ok) return checked;
  const vote = checked.value;
  if (vote.count.decision.id !== agreement.instance) {
    return refuse('AMP-1852', 'The count belongs to another vote.', 'decision');
  }
  return accept({ type: 'agreement', agreement, vote, text: describeAgreement(agreement, vote) });
}

function verifyCount(
  value: unknown,
  file: JsonObject,
  keys: VerifyKeys,
  committeeSize: number,
): Checked<VerifiedCount> {
  const count = verifyBallotCertificate(keys, value);
  if (!count.ok) return count;
  const proofs = readKeyProofs(keys, file);
  if (!proofs.ok) return proofs;

  const voters = listCertifiedVoters(count.value, proofs.value);
  const judged = judgeCount(count.value, proofs.value, committeeSize);
  return accept({
    ...judged,
    count: count.value,
    voters,
    isProven: voters.every(({ isProven }) => isProven),
  });
}

/** A worker's answer to a task, as a flow keeps it. */
function verifyResult(
  result: Readonly<Record<string, unknown>>,
  keys: Pick<Keys, 'verify'>,
): Checked<VerifiedCertificate> {
  const { from, name, task, content, sig } = result;
  if (
    !checkSignature(keys, {
      signer: String(from) as Did,
      bytes: signingBytes(envelopeDomain, result),
      sig: String(sig),
    })
  ) {
    return refuse('AMP-1101', `The signature is not that of ${from}.`, 'sig');
  }
  return accept({
    type: 'result',
    text: inLines([`result of task ${task}: ${JSON.stringify(content)}`, `signed by ${from} (${name})`]),
  });
}

/** Verifies a team's outcome record. It has one signature, by the requester that the record names. */
function verifyTeamOutcome(
  object: Readonly<Record<string, unknown>>,
  keys: Pick<Keys, 'verify'>,
): Checked<VerifiedCertificate> {
  if (object.sig === undefined) {
    return refuse(
      'AMP-1101',
      'The outcome is not signed, because its requester has no key of its own.',
      'sig',
    );
  }

  const read = matchSchema(teamOutcomeSchema, object as never);
  if (!read.ok) return read;
  const team: TeamOutcome = read.value;
  if (!checkSignature(keys, outcomeSignature(team))) {
    return refuse('AMP-1101', `The signature is not that of the requester, ${team.asker}.`, 'sig');
  }
  return accept({ type: 'team-outcome', team, text: describeTeam(team) });
}

function describeTeam({
  coalition,
  mesh,
  asker,
  goal,
  kind,
  reason,
  members,
  items,
  spent,
  ...times
}: TeamOutcome): string {
  const costs = Object.entries(spent).map(([unit, amount]) => `${amount} ${unit}`);
  return inLines([
    `team ${coalition} of mesh ${mesh}: ${goal}`,
    `ended with ${kind}: ${reason}`,
    `${members.length} members, ${times.coordinators.length} coordinated; ${times.at - times.startedAt} ms; spent ${costs.join(', ') || 'nothing'}`,
    ...items.map(
      ({ skill, agent, fencing, quality, shortfall }) =>
        `${skill}: ${agent ?? 'nobody'} (award ${fencing}${quality === undefined ? '' : `, quality ${quality}`}${shortfall === undefined ? '' : `, ${shortfall}`})`,
    ),
    `signed only by its requester, ${asker}`,
  ]);
}

function describeAgreement(agreement: VerifiedAgreement, vote?: VerifiedCount): string {
  const { kind, memberCount, faultMax, label, signers } = agreement;
  const lines = [`instance ${agreement.instance} in space ${agreement.space} of mesh ${agreement.mesh}`];
  if (kind === 'decision') {
    const what = vote?.count.decision.question ?? JSON.stringify(agreement.value);
    const verb = vote === undefined || vote.outcome.type === 'decided' ? 'decided' : 'counted';
    lines.push(`${verb} in round ${agreement.round}: ${what}`);
  } else if (kind === 'undecided') {
    lines.push(`undecided (${agreement.level})`);
  } else if (kind === 'evidence') {
    lines.push(`proof that ${agreement.culprit} lied`);
  } else {
    lines.push(`a ${kind} certificate of round ${agreement.round}: an intermediate step, not an outcome`);
  }
  const strength =
    label === 'byzantine'
      ? `valid unless more than ${faultMax} of ${memberCount} members are Byzantine`
      : `not Byzantine fault tolerant: one malicious member of ${memberCount} can change it`;
  lines.push(strength, `roster ${agreement.roster}`, `signed by ${signers.length}:`, ...signers);
  if (vote === undefined) return inLines(lines);

  const { outcome } = vote;
  const { decision, ballots, equivocations } = vote.count;
  return inLines([
    ...lines,
    outcome.type === 'decided' ? `outcome: ${outcome.option}` : 'outcome: undecided',
    ...describeMachines(vote),
    `${ballots.length} of ${decision.voters.length} signed ballots counted, ${equivocations.length} voted twice:`,
    ...describeVoters(vote),
  ]);
}

function describeMachines({ machineCount, machinesMin, toleratedFaults }: VerifiedCount): readonly string[] {
  if (machineCount === undefined) return [];

  const needed = machinesMin === undefined ? '' : `, of ${machinesMin} needed`;
  return [`machines that cast ballots: ${machineCount}${needed}; tolerated faults: ${toleratedFaults}`];
}

function describeVoters({ count, voters, isProven }: VerifiedCount): readonly string[] {
  const opinions = new Map(count.ballots.map(({ voter, opinion }) => [voter, opinion]));
  const lines = voters.map((voter) => describeVoter(voter, opinions.get(voter.did)));
  if (isProven) return lines;

  return [
    ...lines,
    'unproven: nothing shows that these voters own their keys, so anybody could have signed for them. Releases up to 0.9.0 wrote no such proof',
  ];
}

/** The mark comes before any text of the certificate, because a long line is cut. */
function describeVoter({ did, name, weight, choice, isProven }: CertifiedVoter, opinion?: string): string {
  const words = [
    did,
    !isProven && '[unproven]',
    weight !== 1 && `[weight ${weight}]`,
    choice === undefined ? '[no ballot]' : choice.join(', ') || '[abstains]',
    opinion && `(${opinion})`,
    name && `[named ${name}]`,
  ];
  return words.filter(Boolean).join(' ');
}

function describeBallots(vote: VerifiedCount): string {
  const { outcome } = vote;
  const { decision, ballots, equivocations, tieBreak } = vote.count;
  let result: string;
  if (outcome.type === 'decided') {
    result = `decided: ${outcome.option}`;
  } else if (outcome.type === 'tied') {
    result = `tied: ${outcome.options.join(', ')}`;
  } else {
    result = `undecided: ${outcome.reason}`;
  }

  return inLines([
    `question: ${decision.question}`,
    `${result} (by ${decision.rule.method})`,
    ...(tieBreak ? [`tie-break: ${tieBreak.leader} chose ${tieBreak.option}`] : []),
    `${ballots.length} of ${decision.voters.length} voters counted, ${equivocations.length} voted twice`,
    ...describeVoters(vote),
    ...describeMachines(vote),
    'not Byzantine fault tolerant: one node counted the ballots and could have omitted some',
  ]);
}

/** Keeps each quoted value on one line, so that a certificate cannot forge a verdict line. */
function inLines(lines: readonly string[]): string {
  return lines.map((line) => printableLine(line, lineCharsMax)).join('\n');
}
