/**
 * Space moderation: an owner removes a member, toggles quarantine, releases an entry or erases all. Each action writes a
 * new version of the membership record.
 */
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import type { EdgeMessageOf } from '../../../protocol/messages.ts';
import type { Members } from '../../../protocol/records.ts';
import {
  type Moderated,
  releasedBy,
  releaseKeyOf,
  removalMark,
  removedIn,
} from '../../../protocol/space/moderation.ts';
import { type LocalAgent, sendError } from '../presence/index.ts';
import { invitesBucket } from '../spaces/index.ts';
import { hasReportedWork } from './log-work.ts';
import type { MessagingComponents } from './messaging-components.ts';

export type Moderation = Omit<EdgeMessageOf<'moderate'>, 'type'>;

/** Removals and releases are both listed in the membership record, whose schema allows no more removals than this. */
export const removalsMax = 1_000;
export const releasesMax = 500;

/** Handles an agent's `moderate` request and replies on its connection. */
export function answerModeration(parts: MessagingComponents, owner: LocalAgent, wanted: Moderation): void {
  const { request } = wanted;
  moderate(parts, owner, wanted, (done) => {
    if (!done.ok) return sendError(owner, done.refusal, request);
    const found = { type: 'found', request, what: 'moderate', complete: true, items: [done.value] };
    if (request !== undefined) owner.link?.send(JSON.stringify(found));
  });
}

/**
 * Applies a moderation action. Calls `done` with an error, or with the result once members' nodes confirm or time out.
 */
export function moderate(
  parts: MessagingComponents,
  owner: LocalAgent,
  wanted: Moderation,
  done: (result: Checked<Moderated>) => void,
): void {
  const { spaces, handover, core } = parts;
  // An owner that has just moved here waits for the latest record from its old node.
  if (handover.later(owner.did, () => moderate(parts, owner, wanted, done))) return;
  const space = wanted.space as SpaceId;
  // A coalition without a space gets a closed one, whose mark hides its texts in the timeline.
  const isUnknown = spaces.machine.members(space) === undefined;
  if (isUnknown && wanted.erase && hasReportedWork(parts, owner, space)) {
    spaces.ensure(space, owner, undefined, true);
  }
  const known = spaces.machine.members(space);
  if (known?.owners.includes(owner.did) !== true) {
    return done(refuse('AMP-1404', 'Only an owner of the space may do this.', 'space'));
  }
  const members = planRemoval(parts, known, wanted.remove as Did | undefined);
  if (!members.ok) return done(members);
  const policy = planPolicy(parts, known, wanted);
  if (!policy.ok) return done(policy);
  if (wanted.remove !== undefined) core.turn.persist(invitesBucket, `${space}|${wanted.remove}`, null);
  const nodes = spaces.holders(space);
  const record = spaces.change(space, owner, () => ({ ...members.value, ...policy.value })) ?? known;
  // Invitations are read from disk, so commit now or an `accept` in this turn would find the revoked one.
  core.turn.flush();
  spaces.rollCall.call(nodes, { record }, (answers) => {
    const unheard = nodes.filter((node) => answers.get(node)?.follows !== true);
    done(accept({ version: record.version, unheard }));
  });
}

/** Plans a member's removal. The member's existing knowledge-graph entries stay valid and attributed to it. */
function planRemoval(
  { core, memory }: MessagingComponents,
  known: Members,
  agent: Did | undefined,
): Checked<Partial<Members>> {
  if (agent === undefined || removedIn(known, agent) !== undefined) return accept({});
  if (known.owners.includes(agent)) return refuse('AMP-1420', 'An owner cannot be removed.', 'remove');
  const members = known.members.filter((member) => member.agent !== agent);
  const isMember = members.length < known.members.length;
  if (!isMember && core.store.get(invitesBucket, `${known.space}|${agent}`) === undefined) {
    return refuse('AMP-1420', `${agent} is neither a member nor invited.`, 'remove');
  }
  const cuts = isMember ? (memory.made?.cutsOf(known.space as SpaceId, agent) ?? []) : [];
  const marks = [`${removalMark}${known.version + 1}`, ...cuts].map((lastHead) => ({ agent, lastHead }));
  const removed = [...(known.removed ?? []), ...marks];
  return removed.length > removalsMax
    ? refuse('AMP-1420', 'The space has reached its limit of removed members. Open a new space.', 'remove')
    : accept({ members, removed });
}

function planPolicy(
  { spaces }: MessagingComponents,
  known: Members,
  { quarantine, release, erase }: Moderation,
): Checked<Partial<Members>> {
  const policy = {
    ...known.policy,
    ...(quarantine === undefined ? {} : { quarantine }),
    ...(erase && { erased: true }),
  };
  if (release === undefined) return accept({ policy });
  // Two authors may use one id; releasing one must not let the other through.
  const held = spaces.quarantined(known.space as SpaceId).filter(({ entry }) => entry.id === release);
  if (held.length !== 1) {
    return refuse(
      'AMP-1420',
      `${held.length} entries with the id ${release} are in quarantine. The id must match exactly one entry.`,
      'release',
    );
  }
  const released = [...releasedBy(known), releaseKeyOf(held[0]!.entry)];
  return released.length > releasesMax
    ? refuse(
        'AMP-1420',
        `At most ${releasesMax} entries can be released individually. Turn quarantine off to release all.`,
        'release',
      )
    : accept({ policy: { ...policy, released } });
}

/**
 * Runs on each node of the space. Notifies removed local members and deletes their invitations so they cannot rejoin.
 */
export function dismissRemoved(
  { core, presence }: MessagingComponents,
  record: Members,
  gone: readonly Did[],
): void {
  for (const agent of gone.filter((did) => removedIn(record, did) !== undefined)) {
    core.turn.persist(invitesBucket, `${record.space}|${agent}`, null);
    const told = { type: 'event', subscription: `space:${record.space}`, event: { kind: 'members', record } };
    core.turn.afterCommit(() => presence.local.get(agent)?.link?.send(JSON.stringify(told)));
  }
}
