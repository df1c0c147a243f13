/** Votes in the light mode. The requester counts unsigned ballots with the same rules and tie-breaker as a node. */
import { recordRules } from '../../node/runtime/decisions/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { type Ballot, type DecisionRecord, electLeader, tally } from '../../protocol/decisions/index.ts';
import type { Refusal } from '../../protocol/errors.ts';
import type { EdgeMessageOf } from '../../protocol/messages.ts';
import type { Heard } from '../../protocol/programs/behaviour.ts';
import { hashBytes } from '../shell/sim-keys.ts';
import { needsFullMode } from './light-agent.ts';
import type { LightWorld } from './light-world.ts';

interface OpenVote {
  readonly asker: number;
  readonly asked: EdgeMessageOf<'decide'>;
  readonly voters: readonly number[];
  /** Only the fields that the count reads. */
  readonly record: DecisionRecord;
  readonly ballots: Map<number, Ballot>;
  state: 'open' | 'over' | { readonly leader: number; readonly options: readonly string[] };
}

/** The same limits as on a node. */
const tieBreakMs = 10_000;
const votersMax = 256;
const ballotBytes = 500;
const tied = { outcome: 'undecided', reason: 'tied' };

export class LightVotes {
  readonly #world: LightWorld;
  readonly #tell: (from: number, to: number, message: Heard) => void;
  readonly #votes = new Map<string, OpenVote>();

  /** @param tell sends a message over the network to an agent's behaviour */
  constructor(world: LightWorld, tell: (from: number, to: number, message: Heard) => void) {
    this.#world = world;
    this.#tell = tell;
  }

  decide(asker: number, asked: EdgeMessageOf<'decide'>, members: ReadonlySet<number>): Refusal | undefined {
    const { dids, kernel } = this.#world;
    const { decision, space, question, options, rule, deadlineAt } = asked;
    if (rule === 'byzantine' || asked.escalate === true) throw needsFullMode('BFT consensus or escalation');
    if (space === undefined) throw needsFullMode('a vote without a space');
    if (asked.invited !== undefined) throw needsFullMode('`invited`');
    const voters = asked.voters?.map((did) => this.#world.indexOf(did as Did)) ?? [...members];
    if (!Object.hasOwn(recordRules, rule)) return invalid(`There is no rule "${rule}".`, 'rule');
    if (deadlineAt <= kernel.nowMs()) return invalid('The deadline is in the past.', 'deadlineAt');
    if (!members.has(asker) || voters.some((voter) => !members.has(voter))) {
      return invalid('The requester or a voter is not a member of the space.', 'voters');
    }
    if (voters.length > votersMax) return invalid(`A vote has at most ${votersMax} voters.`, 'voters');
    const record = {
      options,
      rule: recordRules[rule as keyof typeof recordRules],
      voters: voters.map((voter) => ({ did: dids[voter]!, weight: asked.weights?.[dids[voter]!] ?? 1 })),
    } as unknown as DecisionRecord;
    const vote: OpenVote = { asker, asked, voters, record, ballots: new Map(), state: 'open' };
    this.#votes.set(decision, vote);
    const ballot = {
      type: 'ballot',
      from: dids[asker],
      space,
      decision,
      question,
      options,
      rule,
      deadlineAt,
    };
    for (const member of members) if (member !== asker) this.#tell(asker, member, ballot);
    kernel.schedule(deadlineAt, () => this.#count(vote));
    return undefined;
  }

  vote(voter: number, { decision, choice, leader }: EdgeMessageOf<'vote'>): Refusal | undefined {
    const vote = this.#votes.get(decision);
    if (vote?.voters.includes(voter) !== true) {
      return invalid('This agent has no ballot for that decision.', 'decision');
    }
    if (choice.some((option) => !vote.asked.options.includes(option))) {
      return { code: 'AMP-1855', message: `Choose among ${vote.asked.options.join(', ')}.`, path: 'choice' };
    }
    const ballot = { voter: this.#world.dids[voter], choice: [...choice], leader } as unknown as Ballot;
    if (voter === vote.asker) this.#receive(vote, voter, ballot);
    else this.#world.deliver(voter, vote.asker, ballotBytes, () => this.#receive(vote, voter, ballot));
    return undefined;
  }

  #receive(vote: OpenVote, voter: number, ballot: Ballot): void {
    const { state, ballots } = vote;
    if (state === 'open' && !ballots.has(voter)) {
      ballots.set(voter, ballot);
      if (ballots.size === vote.voters.length) this.#count(vote);
    } else if (typeof state === 'object' && state.leader === voter) {
      const [outcome] = ballot.choice;
      if (outcome === undefined) this.#announce(vote, tied);
      else if (state.options.includes(outcome)) this.#announce(vote, { outcome });
    }
  }

  #count(vote: OpenVote): void {
    if (vote.state !== 'open') return;
    const { kernel } = this.#world;
    const { decision, question } = vote.asked;
    const ballots = [...vote.ballots.values()];
    const counted = tally(vote.record, ballots);
    if (counted.type === 'decided') return this.#announce(vote, { outcome: counted.option });
    if (counted.type === 'undecided') {
      return this.#announce(vote, { outcome: 'undecided', reason: counted.reason });
    }
    if (vote.asked.tieBreak === false) return this.#announce(vote, tied);
    const leader = this.#world.indexOf(electLeader({ hash: hashBytes }, vote.record, decision, ballots));
    vote.state = { leader, options: counted.options };
    this.#tell(vote.asker, leader, eventOf({ kind: 'tie', decision, question, options: counted.options }));
    kernel.schedule(kernel.nowMs() + tieBreakMs, () => this.#announce(vote, tied));
  }

  #announce(vote: OpenVote, outcome: object): void {
    if (vote.state === 'over') return;
    vote.state = 'over';
    const { decision, space, question, rule } = vote.asked;
    const event = eventOf({ kind: 'decided', decision, space, question, rule, ...outcome });
    for (const agent of new Set([vote.asker, ...vote.voters])) this.#tell(vote.asker, agent, event);
  }
}

function eventOf(event: { readonly decision: string; readonly [field: string]: unknown }): Heard {
  return { type: 'event', subscription: `decision:${event.decision}`, event };
}

function invalid(message: string, path: string): Refusal {
  return { code: 'AMP-1857', message, path };
}
