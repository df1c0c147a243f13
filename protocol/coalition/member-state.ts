/** The stored state of one member of a coalition. */
import type { Did } from '../brand.ts';
import type { Result } from '../contract-net/bodies.ts';
import type { Invite } from './bodies.ts';
import type { ItemAwardsState } from './item-awards.ts';

export const memberBucket = 'coalition-member';

interface OwnWork {
  fencing: number;
  result: Result | null;
}

export interface MemberState {
  phase: 'new' | 'considering' | 'member' | 'ended';
  roster: Invite | null;
  term: number;
  coordinator: Did | null;
  items: ItemAwardsState['items'];
  mine: Record<string, OwnWork>;
  awardCount: number;
  /** The reason for refusing or leaving. It is resent if the requester missed it. */
  farewell: string | null;
}

/** Returns the saved state, or the state of a member that has not been invited yet. */
export function loadMemberState(saved: string | undefined): MemberState {
  if (saved) return JSON.parse(saved) as MemberState;
  return {
    phase: 'new',
    roster: null,
    term: 0,
    coordinator: null,
    items: {},
    mine: {},
    awardCount: 0,
    farewell: null,
  };
}
