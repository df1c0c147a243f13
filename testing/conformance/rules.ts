/** The rules that `ampmesh conformance` tests. `npm run schema` copies them into `docs/reference/protocol.md`. */

/** A `contributor` promises parts in `provides`, a `bidder` sets `ext.bid`, and a `plain` worker does neither. A `skill` or `stream` takes calls. A `thin` agent speaks `amp.v1.thin`. */
export type Role = 'plain' | 'contributor' | 'bidder' | 'skill' | 'stream' | 'thin';

export interface Rule {
  /** Whom it applies to. `member` means contributors and bidders, `job` also plain workers, and `skill` also streams. `team` means thin agents, and skills with `--team`. */
  readonly of: 'all' | 'job' | 'member' | 'team' | Role;
  readonly text: string;
}

export const rules = {
  C1: {
    of: 'all',
    text: 'Connect with the subprotocol `amp.v1.json` or `amp.v1.thin`, send `join` first, and announce at least one capability. For a thin agent, `onBallot` is enough.',
  },
  C2: {
    of: 'all',
    text: 'Send only messages that the node accepts. A job message has only the kinds and fields of its schema.',
  },
  C3: { of: 'all', text: 'Ignore message types, fields and kinds of job message that you do not know.' },
  C4: {
    of: 'all',
    text: 'After a lost connection, join again with the same identity: the same `name` and `resume`, or the same `did`.',
  },
  C5: {
    of: 'member',
    text: 'Handle a message only once. Delivery is at-least-once, so an `id` can arrive again.',
  },
  J1: {
    of: 'job',
    text: 'Answer a request that fits your capability with a `capability_match`. A team member’s offer has `provides`: its parts, or an empty list together with `ext.bid`.',
  },
  J2: {
    of: 'job',
    text: 'Make at most one offer per job. A `broadcast` with a `space` is the goal, not a request.',
  },
  J3: { of: 'member', text: 'Answer the requester’s `invite` with `accept`.' },
  P1: { of: 'plain', text: 'Answer an `award` with a `result` that repeats its `task` and `fencing`.' },
  W1: { of: 'bidder', text: 'Answer a `cfp` for a subtask that names you with a `bid`.' },
  W2: {
    of: 'member',
    text: 'Post each promised part or awarded subtask in the space, as a `proposal` or `build_on` with its id in `meets`.',
  },
  W3: {
    of: 'member',
    text: 'While you work or wait for a grant, post an `intention` about that work, and renew it before it expires.',
  },
  W4: {
    of: 'bidder',
    text: 'End a subtask with a `result`, or with a `failure` after `gaveUp`. Both repeat the award’s `task` and `fencing`.',
  },
  W5: {
    of: 'member',
    text: 'Answer a `review` of your contribution that has the verdict `change` with a `revise`, or with `gaveUp` about the review’s id.',
  },
  W6: {
    of: 'bidder',
    text: 'Answer a `ballot` with a `vote`. If the `poll` lists your choice under `decided`, vote for that choice.',
  },
  W7: {
    of: 'bidder',
    text: 'If the plan names you as `reviewer`, post a `review` of the lead’s first answer, with `ext.judged`.',
  },
  B1: {
    of: 'member',
    text: 'In a budgeted job, send `wantsGrant` and wait for the `grant` before you write a contribution or call an LLM.',
  },
  B2: {
    of: 'member',
    text: 'Return every grant with `spent`, also if you used nothing. Set `parent` to the id of your `wantsGrant`.',
  },
  B3: {
    of: 'member',
    text: 'Use no more than the grant. If it is too small, return it and ask again, or give up.',
  },
  B4: {
    of: 'member',
    text: 'If the grant is `false`, do not do the work. Post `gaveUp` with `budget: true`.',
  },
  B5: {
    of: 'member',
    text: 'Answer `wantsTotal` with `total`: the sum of your `spent` messages in this job.',
  },
  L1: {
    of: 'bidder',
    text: 'As the first provider of `team-answer`, take the lease `coordinate` and post the answer, or post `gaveUp` about `team-answer`.',
  },
  S1: {
    of: 'skill',
    text: 'Join with the feature `calls`. Announce the skill with the tags `skill:NAME` and `amp/calls`.',
  },
  S2: {
    of: 'skill',
    text: 'Answer each `call` with exactly one `call_reply`. Its `value` matches the `output` schema.',
  },
  S3: {
    of: 'skill',
    text: 'Refuse a skill that you lack with the error `no-skill`, and a wrong input with `invalid`.',
  },
  S4: {
    of: 'stream',
    text: 'Send items in order and within the `window`. Put their number into the reply’s `items`.',
  },
  S5: { of: 'skill', text: 'Also take the call as an `award`, and answer it with a `result`.' },
  F1: {
    of: 'team',
    text: 'Bid for a part of `formCoalition` within two seconds, or else think. If you win, deliver the part.',
  },
  F2: { of: 'team', text: 'Answer the ballot of `decide` with one of its options, or abstain.' },
  T1: {
    of: 'thin',
    text: 'Answer each `call` with exactly one `call_reply`. The result of a skill matches its `output`.',
  },
  T2: {
    of: 'thin',
    text: 'Before an LLM call, send `think` with `within`, and wait for the reply. If that is an error, spend nothing.',
  },
  T3: {
    of: 'thin',
    text: 'Also answer a call that is cancelled. Ignore a `call_cancel` that crosses your reply.',
  },
} as const satisfies Record<string, Rule>;

export type RuleId = keyof typeof rules;

const groups: Record<Role, readonly Rule['of'][]> = {
  plain: ['job'],
  contributor: ['job', 'member'],
  bidder: ['job', 'member'],
  skill: [],
  stream: ['skill'],
  thin: ['team'],
};

/** Without a role, the agent is tested for jobs and has made no offer yet. */
export function appliesTo({ of }: Rule, role: Role | undefined, isInTeam = false): boolean {
  if (of === 'team' && isInTeam) return true;
  if (role === undefined) return !['skill', 'stream', 'team', 'thin'].includes(of);
  return of === 'all' || of === role || groups[role].includes(of);
}

/** Ends a test run. The message says what the agent did or did not do. */
export class BrokenRule extends Error {
  readonly rule: RuleId;

  constructor(rule: RuleId, detail: string) {
    super(detail);
    this.rule = rule;
  }
}
