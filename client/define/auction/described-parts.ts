/** Finds the agents for a part that is a description, by the rules of a call by description. */
import { idempotentTag } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { findAgents } from '../../connection/index.ts';
import { type Caller, requireOpenSkill } from '../calling/call-skills.ts';
import type { SkillReplica } from '../calling/directory.ts';
import { deriveId } from '../keyed/texts.ts';
import type { SkillInit } from '../types.ts';

export interface DescribedSkill {
  readonly skill: SkillInit;
  /** Set if the nearest agents have no skills. */
  readonly workers?: readonly SkillReplica[];
}

/** An auction spreads parts over its bidders, so only agents that fit nearly as well as the best may bid. */
const rivalShare = 0.9;

/**
 * @param isOwnInput a part has only this description, which is then also its input
 * @throws AmpError AMP-1406 if nobody fits, or if the nearest skill must be named
 */
export async function findDescribedSkill(
  caller: Caller,
  description: string,
  isChecked = false,
  isOwnInput = false,
): Promise<DescribedSkill> {
  const peers = await caller.directory.byMeaning(description, undefined, true);
  const [best] = peers;

  if (best.skill !== undefined) {
    const skill = { name: best.skill, description: best.description };
    if (description !== skill.name) requireOpenSkill(skill, await caller.directory.known(skill));
    if (isOwnInput) requireTextSkill(skill, await caller.directory.known(skill));
    return { skill };
  }

  const rivals = peers.filter((peer) => peer.skill === undefined && peer.score >= rivalShare * best.score);
  const repeating = isChecked ? await findAgents(caller.agent, description, { tags: [idempotentTag] }) : [];
  const idempotent = new Set(repeating.map(({ did, instanceOf }) => instanceOf ?? did));
  return {
    skill: { name: `task-${deriveId(description).slice(0, 8)}`, description },
    workers: rivals.map(({ did, name, instanceOf }) => ({
      did,
      name,
      readsText: false,
      takesOnlyTasks: true,
      isIdempotent: idempotent.has(instanceOf ?? did),
    })),
  };
}

/** @throws AmpError AMP-1406 if every replica would refuse a text */
function requireTextSkill({ name }: SkillInit, replicas: readonly SkillReplica[]): void {
  if (replicas.length === 0 || !replicas.every(({ input }) => input?.type === 'object')) return;

  const fields = Object.keys(replicas[0]!.input!.properties ?? {}).join(', ');
  throw new AmpError(
    'AMP-1406',
    `The nearest skill, ${name}, takes no text but an object${fields && ` with ${fields}`}.`,
    { outcome: 'not-started' },
    undefined,
    'Give the part as { description, input }. To let an LLM fill the input, use `ask`.',
  );
}
