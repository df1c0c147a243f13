/** The rules that a user may replace or switch off. Real and simulated nodes take them in this form. */
import * as z from 'zod';
import { fadeTrace, type TraceRule } from '../../../crdt/traces/index.ts';
import type { EvidenceWeights, ReputationRule } from '../../../discovery/learning/index.ts';
import { compareText } from '../../../protocol/bytes.ts';
import { AmpError } from '../../../protocol/errors.ts';
import {
  type Candidate,
  evidenceSources,
  planEqualVote,
  planVote,
  type SelectionPolicy,
  type SelectionRules,
  selectAgents,
  type VoteRule,
} from '../../../protocol/selection/index.ts';

/** A rule gets the default implementation as its last argument, so that it can build on it without an import. */
type Replacing<Rule extends (...given: never[]) => unknown> = (
  ...given: [...Parameters<Rule>, standard: Rule]
) => ReturnType<Rule>;

/** The exports of a rules module. Every function must be pure. */
export interface LearningRules {
  /** `off`: the lead is drawn by lot. */
  readonly select?: Replacing<SelectionPolicy> | 'off' | undefined;
  /** `off`: the selection sees no bid's match, price or load. */
  readonly bidding?: 'off' | undefined;
  /** `off`: the best candidate is the only voter of `--vote auto`. */
  readonly vote?: Replacing<VoteRule> | 'off' | undefined;
  /** `off`: every agent stays unknown. */
  readonly reputation?: ReputationRule | 'off' | undefined;
  /** The weight of one grade from each source. */
  readonly evidence?: Partial<EvidenceWeights> | undefined;
  /** All nodes must share this rule. `off`: no trace can be sensed. */
  readonly trace?: Replacing<TraceRule> | 'off' | undefined;
  /** The swarm's choice of a parent. The swarm applies it, and defines its arguments. */
  readonly parent?: ((...given: never[]) => unknown) | undefined;
}

/** The rules as the runtime calls them. `reputation` and `trace` never throw. */
export interface AppliedRules extends SelectionRules {
  readonly isReputationOff: boolean;
  readonly reputation: ReputationRule | undefined;
  readonly evidence: LearningRules['evidence'];
  readonly trace: TraceRule | undefined;
  readonly onFailure: OnRuleFailure;
}

/** Receives the error of a rule that threw or returned something invalid. */
export type OnRuleFailure = (error: unknown) => void;

const isFunction = (value: unknown) => typeof value === 'function';
const rule = z
  .custom((value) => isFunction(value) || value === 'off', 'must be a function or "off"')
  .optional();
const rulesSchema = z.strictObject({
  select: rule,
  bidding: z.literal('off').optional(),
  vote: rule,
  reputation: rule,
  evidence: z.partialRecord(z.enum(evidenceSources), z.number().min(0).max(100)).optional(),
  trace: rule,
  parent: z.custom(isFunction, 'must be a function').optional(),
});

/** Checks a module's exports. A misspelt name is an error, because its rule would silently not apply. @throws AmpError AMP-2405 */
export function readLearningRules(exported: object, path: string): LearningRules {
  const read = rulesSchema.safeParse({ ...exported });
  if (read.success && Object.keys(read.data).length > 0) return read.data as LearningRules;
  const why = read.success ? 'It exports nothing.' : z.prettifyError(read.error).replaceAll(/\s+/g, ' ');
  throw new AmpError(
    'AMP-2405',
    `${path} must export only ${Object.keys(rulesSchema.shape).join(', ')}. ${why}`,
    { file: path },
  );
}

/** Resolves `off`, and lets the default stand in for a reputation or trace rule that fails. */
export function applyRules(rules: LearningRules, onFailure: OnRuleFailure = () => undefined): AppliedRules {
  const { select, vote = planVote, reputation, trace } = rules;
  const hideBids = (candidates: readonly Candidate[]) =>
    rules.bidding === 'off'
      ? candidates.map((candidate) => ({ ...candidate, match: 0, price: 0, load: 0 }))
      : candidates;

  function attempt(call: () => number, isValid: (value: number) => boolean, demand: string) {
    try {
      const value = call();
      if (Number.isFinite(value) && isValid(value)) return value;
      onFailure(new AmpError('AMP-2405', `The rule ${demand}, but returned ${String(value)}.`));
    } catch (error) {
      onFailure(error);
    }
    return undefined;
  }

  return {
    onFailure,
    select(candidates) {
      if (select === 'off') return candidates.map(({ lot }) => lot);
      return select === undefined
        ? selectAgents(hideBids(candidates))
        : applySelect(select, hideBids(candidates));
    },
    vote: (candidates, judged) =>
      vote === 'off'
        ? planEqualVote(candidates.slice(0, 1), [])
        : vote(Object.freeze([...hideBids(candidates)]), judged, planVote),
    isReputationOff: reputation === 'off',
    evidence:
      reputation === 'off'
        ? Object.fromEntries(evidenceSources.map((source) => [source, 0]))
        : rules.evidence,
    reputation:
      typeof reputation === 'function'
        ? (grades, standard) =>
            attempt(
              () => reputation(grades, standard),
              (value) => value >= 0 && value <= 1,
              '"reputation" must return a number from 0 to 1',
            ) ?? standard
        : undefined,
    trace:
      trace === 'off'
        ? () => 0
        : trace &&
          ((deposit) =>
            attempt(
              () => trace(deposit, fadeTrace),
              Number.isFinite,
              '"trace" must return a finite number',
            ) ?? fadeTrace(deposit)),
  };
}

/**
 * The rule gets the candidates by name, because the order of the bids depends on timing. The list is frozen, because a
 * rule that sorted it would give its scores to the wrong agents.
 */
function applySelect(
  select: Replacing<SelectionPolicy>,
  candidates: readonly Candidate[],
): readonly number[] {
  const sorted = Object.freeze(candidates.toSorted((a, b) => compareText(a.name, b.name)));
  const refuse = (what: string) => new AmpError('AMP-2405', `The rule "select" ${what}.`);
  const scores = select(sorted, selectAgents);
  if (!Array.isArray(scores) || scores.length !== sorted.length) {
    throw refuse('must return a list with one score for each candidate');
  }
  const wrong = scores.findIndex((score) => !Number.isFinite(score));
  if (wrong >= 0) {
    throw refuse(`must return finite numbers, but gave ${sorted[wrong]!.name} ${String(scores[wrong])}`);
  }
  if (String(scores) !== String(select(sorted, selectAgents))) {
    throw refuse('must be pure, but gave the same candidates different scores');
  }
  return candidates.map((candidate) => scores[sorted.indexOf(candidate)]);
}
