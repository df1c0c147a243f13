/**
 * Signs and counts the votes of direct jobs. The agents carry the records themselves, so the node stores nothing. The
 * certificate is the same as that of a vote in a space.
 */
import * as z from 'zod';
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import {
  addKeyProofs,
  ballotSchema,
  checkBallot,
  closeDecision,
  type DecisionRecord,
  decisionDomains,
  decisionSchema,
  decisionSignature,
  findKeyProof,
  hashDecision,
  keysOf,
  votersMax,
} from '../../../protocol/decisions/index.ts';
import { matchSchema } from '../../../protocol/decode.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import * as f from '../../../protocol/message-fields.ts';
import { checkSignature, signObject } from '../../../protocol/signing/signing.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgent, PresenceModule } from '../presence/index.ts';
import type { SpaceService } from '../spaces/index.ts';
import { recordRules } from './decision-opening.ts';

interface Parts {
  readonly core: PeerCore;
  readonly presence: PresenceModule;
  readonly spaces: SpaceService;
}

const { choice, opinion } = ballotSchema.shape;
const filterSchema = z.discriminatedUnion('step', [
  decisionSchema.pick({ space: true, id: true, question: true, options: true, closesAt: true }).extend({
    step: z.literal('open'),
    voters: z
      .array(decisionSchema.shape.voters.element.omit({ key: true }))
      .min(1)
      .max(votersMax),
  }),
  z.object({ step: z.literal('cast'), decision: decisionSchema, choice, opinion }),
  z.object({
    step: z.literal('count'),
    decision: decisionSchema,
    ballots: z.array(f.jsonObject).max(votersMax),
  }),
]);
type Step<Name> = Extract<z.infer<typeof filterSchema>, { step: Name }>;

/** Answers the query `ballot` with a decision record, a ballot or a certificate. */
export function answerBallotQuery(parts: Parts, agent: LocalAgent, filter: unknown): Checked<unknown> {
  const read = matchSchema(filterSchema, filter);
  if (!read.ok) return read;
  const asked = read.value;
  const { space } = asked.step === 'open' ? asked : asked.decision;
  // There, the node lets an agent vote only once.
  if (parts.spaces.machine.isMember(space as SpaceId, agent.did)) {
    return refuse('AMP-1857', 'In a space, use `decide` and `vote`.', 'filter');
  }
  if (asked.step === 'open') return open(parts, agent, asked);
  const key = asked.decision.voters.find(({ did }) => did === agent.did)?.key;
  if (key !== agent.attachment.sessionKey || asked.decision.mesh !== parts.core.mesh) {
    return refuse('AMP-1855', 'This agent is not one of the voters.', 'filter.decision');
  }
  return asked.step === 'cast' ? cast(parts, agent, asked) : count(parts, agent, asked);
}

function open({ core, presence }: Parts, agent: LocalAgent, { step: _, voters, ...asked }: Step<'open'>) {
  if (!voters.some(({ did }) => did === agent.did)) {
    return refuse('AMP-1857', 'The agent that opens the vote must be a voter.', 'filter.voters');
  }
  return accept(
    signObject(core.keys, agent.attachment.sessionKey as Did, decisionDomains.decision, {
      record: 'decision' as const,
      mesh: core.mesh,
      asker: agent.did,
      rule: recordRules.approval,
      ...asked,
      voters: voters.map(({ did, weight }) => ({
        did,
        weight,
        key: presence.registry.locate(did as Did)?.sessionKey ?? did,
      })),
    }),
  );
}

function headOf({ core }: Parts, decision: DecisionRecord) {
  return { mesh: decision.mesh, space: decision.space, decision: hashDecision(core.keys, decision) };
}

/** Every ballot nominates the agent that opened the vote, so that it can break a tie without another round trip. */
function cast(parts: Parts, agent: LocalAgent, { decision, choice, opinion }: Step<'cast'>) {
  const head = headOf(parts, decision);
  const ballot = signObject(parts.core.keys, agent.attachment.sessionKey as Did, decisionDomains.ballot, {
    record: 'ballot' as const,
    ...head,
    voter: agent.did,
    choice,
    leader: decision.asker,
    ...(opinion !== undefined && { opinion }),
  });
  return checkBallot(decision, head.decision, ballot);
}

/** Invalid ballots are left out. Of tied options, the first wins. */
function count(parts: Parts, agent: LocalAgent, { decision, ballots: given }: Step<'count'>) {
  const { keys } = parts.core;
  const head = headOf(parts, decision);
  const ballots = given
    .flatMap((ballot) => ballotSchema.safeParse(ballot).data ?? [])
    .filter((ballot) => checkBallot(decision, head.decision, ballot).ok)
    .filter((ballot) => checkSignature(keys, decisionSignature(ballot, keysOf(decision))));
  const attached = decision.voters.flatMap(({ did }) => parts.presence.registry.locate(did as Did) ?? []);
  const proofs = decision.voters
    .filter(({ did, key }) => did !== key)
    .flatMap((voter) => findKeyProof(attached, decision.mesh, voter) ?? []);
  const certificate = closeDecision(keys, { decision, ballots });
  if (certificate.outcome.type !== 'tied') return accept(addKeyProofs(certificate, proofs));
  const tieBreak = signObject(keys, agent.attachment.sessionKey as Did, decisionDomains['tie-break'], {
    record: 'tie-break' as const,
    ...head,
    option: certificate.outcome.options[0]!,
    leader: agent.did,
  });
  return accept(addKeyProofs(closeDecision(keys, { decision, ballots, tieBreak }), proofs));
}
