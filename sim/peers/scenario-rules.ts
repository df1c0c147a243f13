/** The scenario keys that replace the nodes' rules, and the variants of a scenario that an ablation compares. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { type LearningRules, readLearningRules } from '../../node/runtime/reputation/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { FreshModule, noAgent, OutsideReader, readProgram } from '../behaviour/index.ts';
import type { Fail } from '../scenario/model.ts';
import { type Field, optional, text } from '../scenario/shape.ts';
import type { TeamScenario } from '../teams/team-keys.ts';

const ruleNames = ['select', 'bidding', 'vote', 'reputation', 'trace'] as const;

export type RulesScenario = {
  /** A module or `default`; or for each rule a module, `off` or `default`. */
  readonly rules?: string | Readonly<Partial<Record<(typeof ruleNames)[number], string>>>;
  /** `baseline`, `no-` and a mechanism, or a module whose rules go over the scenario's. */
  readonly variant?: string;
};

export const rulesKeys: Readonly<Record<string, Field>> = {
  rules: {
    ...optional({
      type: 'either',
      of: [text, { type: 'map', keys: Object.fromEntries(ruleNames.map((name) => [name, optional(text)])) }],
    }),
    note: 'a module that replaces rules of the nodes, or a map such as `{ select: mine.ts, reputation: off }`',
  },
  variant: { ...optional(text), note: 'one arm of `ampmesh sim ablate`, such as `no-reputation`' },
};

export const baseline = 'baseline';

/** What changes in a scenario without each mechanism. */
export const mechanisms: Readonly<Record<string, { rules?: LearningRules; ask?: TeamScenario['ask'] }>> = {
  bidding: { rules: { bidding: 'off' } },
  reputation: { rules: { reputation: 'off' } },
  selection: { rules: { select: 'off' } },
  traces: { rules: { trace: 'off' } },
  graph: { ask: { share: false } },
  votes: { ask: { vote: 0 } },
};

const findRemoved = (variant?: string) =>
  Object.entries(mechanisms).find(([name]) => variant === `no-${name}`)?.[1];

/** Returns the settings that the variant changes, other than rules. */
export function deriveVariant({ variant, agents, ask }: RulesScenario & TeamScenario, fail: Fail) {
  const changed = findRemoved(variant)?.ask;
  if (changed === undefined) return {};
  if (agents === undefined) {
    fail('variant', `${variant} applies only to a team that answers questions`, 'Add `agents` and `cases`.');
  }
  return { ask: { ...ask, ...changed } };
}

/** The modules that a scenario names. */
export function listRuleModules({ rules = {}, variant = baseline }: RulesScenario): readonly string[] {
  const named = typeof rules === 'string' ? [rules] : Object.values(rules).filter((rule) => rule !== 'off');
  return [
    ...named.filter((name) => name !== 'default'),
    ...(variant === baseline || findRemoved(variant) ? [] : [variant]),
  ];
}

/**
 * Returns `undefined` for a scenario with the default rules.
 * @throws AmpError AMP-2405 if a module lacks the rule for which it is named
 */
export function combineRules(
  { rules = {}, variant = baseline }: RulesScenario,
  load: (path: string) => LearningRules,
): LearningRules | undefined {
  function pick([name, source]: [string, string]): [string, unknown][] {
    if (source === 'default') return [];
    const rule = source === 'off' ? source : load(source)[name as keyof LearningRules];
    if (rule === undefined) throw new AmpError('AMP-2405', `${source} does not export \`${name}\`.`);
    return [[name, rule]];
  }
  const combined: LearningRules = {
    ...(typeof rules === 'string'
      ? rules !== 'default' && load(rules)
      : Object.fromEntries(Object.entries(rules).flatMap(pick))),
    ...(variant !== baseline && (findRemoved(variant) ?? { rules: load(variant) }).rules),
  };
  return Object.keys(combined).length > 0 ? combined : undefined;
}

/**
 * Loads the rules for one run, without access to a clock or to randomness.
 * @param outside records the modules' sources, so that an edit repeats only the runs that used them
 * @throws AmpError AMP-2405, AMP-1905, AMP-1907
 */
export function loadScenarioRules(scenario: RulesScenario, outside = new OutsideReader()) {
  return combineRules(scenario, (path) => {
    if (!existsSync(path)) {
      const others =
        path === scenario.variant
          ? `A variant is a rules module, ${[baseline, ...Object.keys(mechanisms).map((name) => `no-${name}`)].join(', ')}.`
          : 'Write a module, `default`, or a map such as `{ reputation: off }`.';
      throw new AmpError('AMP-2405', `There is no file ${path}.`, { file: path }, undefined, others);
    }
    const read = readProgram(path);
    if (!read.ok) throw new AmpError('AMP-2405', `${read.problem}.`, { file: path });
    const { sources } = JSON.parse(read.value.map) as { sources: string[] };
    for (const source of sources) outside.files.existsSync(resolve(read.value.folder, source));
    const module = new FreshModule(read.value, outside, false, 'rules');
    const rules = readLearningRules(module.evaluate(), path);
    if (Object.keys(rules).every((name) => name === 'parent')) {
      throw new AmpError('AMP-2405', `${path} exports only \`parent\`, which no simulated node applies.`);
    }
    const guard = (rule: unknown) =>
      typeof rule === 'function'
        ? (...given: unknown[]) => module.perform(noAgent, () => rule(...given))
        : rule;
    return Object.fromEntries(Object.entries(rules).map(([name, rule]) => [name, guard(rule)]));
  });
}
