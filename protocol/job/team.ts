/**
 * The state of a team with an LLM lead: bids, plan, awards, items, votes and outcome. Each is a `team` message in the
 * job's space, so a member that takes over as lead finds everything there.
 */
import type { Did } from '../brand.ts';
import { type ListenerAddress, toListenerId } from '../calls/index.ts';
import type { Envelope } from '../messages.ts';
import {
  type Batch,
  type Evidence,
  type Poll,
  type PollVerdict,
  readJobMessage,
  type Subtask,
  type TeamBrief,
  type TeamNote,
  type TeamOutcome,
  type TeamPlan,
  type TeamToolCall,
} from './messages.ts';

/** The requirement that the lead meets. Its providers are the members that can lead, the best bidder first. */
export const teamAnswer = { id: 'team-answer', text: 'The answer' } as const;

/** Describes each action, as the end of a sentence that starts with "plans to". */
export const planWords: Readonly<Record<TeamPlan['action'], string>> = {
  answer: 'answer alone',
  ask: 'ask the user',
  gather: 'gather evidence',
  split: 'split the work',
  vote: 'collect independent answers and vote',
  each: 'work on each item',
};

/** The address at which a job's requester takes the events and questions of skills. */
export function addressListener(
  takes: TeamBrief['listener'],
  asker: Did,
  space: string,
): ListenerAddress | undefined {
  return takes && { ...takes, id: toListenerId(space), did: asker, isLasting: false, readsStored: false };
}

export interface TeamView extends TeamBrief {
  /** The members that have led, in order. */
  readonly leads: readonly Did[];
  readonly plan?: TeamPlan;
  readonly awards: readonly NonNullable<TeamNote['award']>[];
  /** Every result, also a second one for the same item. The first counts. */
  readonly items: readonly (NonNullable<TeamNote['item']> & { readonly by: Did })[];
  readonly batches: readonly Batch[];
  /** The calls of skills and shared tools, in order. Absent if there are none. */
  readonly calls?: readonly TeamToolCall[];
  readonly replan?: readonly Subtask[];
  /** The sources of subtasks' results, by the subtask's id. */
  readonly cited: Readonly<Record<string, readonly Evidence[]>>;
  readonly poll?: Poll;
  readonly verdict?: PollVerdict;
  readonly outcome?: TeamOutcome;
  readonly isImpure?: boolean;
}

/**
 * Returns `undefined` for a job without a lead, unless the requester has posted its evidence as a brief without bids. Only
 * the requester briefs, and only the leads write the other notes.
 */
export function viewTeam(
  ordered: readonly Envelope[],
  asker: Did | undefined,
  providers: readonly Did[] | undefined,
): TeamView | undefined {
  const isEvidence = (entry: Envelope) =>
    entry.from === asker && readJobMessage(entry).team?.brief?.bids.length === 0;
  const leads = providers ?? (ordered.some(isEvidence) ? [] : undefined);
  if (leads === undefined) return undefined;
  const awards: TeamView['awards'][number][] = [];
  const items: TeamView['items'][number][] = [];
  const led: Did[] = [];
  const batches: Batch[] = [];
  let team: TeamView = { bids: [], leads: led, awards, items, batches, cited: {} };
  for (const entry of ordered) {
    const note = readJobMessage(entry).team;
    if (note === undefined) continue;
    const { brief, award, item, plan, poll, verdict, outcome, isImpure } = note;
    if (entry.from === asker) {
      team = { ...team, ...brief };
      led.push(...(brief?.lostLeads ?? []));
    }
    if (!leads.includes(entry.from as Did)) continue;
    if (note.isLead === true) led.push(entry.from as Did);
    if (award !== undefined) awards.push(award);
    for (const part of note.items ?? (item ? [item] : [])) items.push({ ...part, by: entry.from as Did });
    if (note.batch !== undefined && !batches.some(({ id }) => id === note.batch!.id)) {
      batches.push(note.batch);
    }
    if (note.cited !== undefined) {
      team = { ...team, cited: { ...team.cited, [note.cited.task]: note.cited.sources } };
    }
    if (note.call !== undefined) team = { ...team, calls: [...(team.calls ?? []), note.call] };
    if (note.replan !== undefined) team = { replan: note.replan, ...team };
    // The first plan wins, so that two members that briefly both led work on the same subtasks.
    if (plan !== undefined && team.plan === undefined) team = { ...team, plan };
    if (poll || verdict || outcome || isImpure) {
      team = {
        ...team,
        ...(poll && { poll }),
        ...(verdict && { verdict }),
        ...(outcome && { outcome }),
        ...(isImpure && { isImpure }),
      };
    }
  }
  return team;
}

const weakPassagesMax = 3;

/**
 * The passages, then the pooled facts. A passage that is among both stands once. A voter cannot search, so it gets the
 * nearest passages if none matches well.
 */
export function listGiven(team: TeamView): readonly Evidence[] {
  const weak = team.plan?.action === 'vote' ? team.research?.passages.slice(0, weakPassagesMax) : undefined;
  const { passages = weak ?? [], facts = [] } = team;
  const further = facts.filter(
    ({ text, isAside }) => !isAside && !passages.some((passage) => passage.text === text),
  );
  return [
    ...passages,
    ...further.map(({ holder: _, clue: __, disputes: ___, link: ____, ...source }) => source),
  ];
}
