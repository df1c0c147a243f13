/** Loads the module that the setting `rules` names. */
import { hash } from 'node:crypto';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { AmpError } from '../protocol/errors.ts';
import type { NodeInit } from './node-init.ts';
import {
  applyRules,
  type LearningRules,
  type OnRuleFailure,
  readLearningRules,
} from './runtime/reputation/index.ts';

/** @throws AmpError AMP-2405 if the module cannot be loaded, or exports no valid rule */
export async function loadRules(rulesOrPath: NodeInit['rules']): Promise<LearningRules | undefined> {
  if (typeof rulesOrPath === 'object') return rulesOrPath;
  if (!rulesOrPath) return undefined;

  const path = rulesOrPath;
  const exported = await import(pathToFileURL(resolve(path)).href).catch((cause: Error) => {
    throw new AmpError(
      'AMP-2405',
      `The rules in ${path} cannot be loaded: ${cause.message}`,
      { file: path },
      cause,
    );
  });
  return readLearningRules(exported, path);
}

/** Names the replaced rules and their module, for the node's status. */
export function describeRules(rules: LearningRules | undefined, source: NodeInit['rules']): string {
  const names = Object.entries(rules ?? {}).flatMap(([name, rule]) => {
    if (rule === undefined) return [];
    return rule === 'off' ? `${name} off` : name;
  });
  if (names.length === 0) return 'default';
  return `${names.join(', ')}${typeof source === 'string' ? ` (${source})` : ''}`;
}

/** Identifies the trace rule by its source and by some results, which also cover the constants that it uses. */
export function digestSharedRules(rules: LearningRules | undefined): string | undefined {
  if (rules?.trace === undefined) return undefined;
  const { trace } = applyRules(rules);
  const results = [0, 100, 10_000, 1_000_000].map((ageMs) =>
    trace!({ location: 'a', kind: 'a', amount: 10, halfLifeMs: 10_000, ageMs }).toPrecision(9),
  );
  return hash('sha256', `${String(rules.trace).replaceAll(/\s/g, '')} ${results}`).slice(0, 12);
}

/** A rule that fails once usually fails on every call, so only the first error is shown. */
export function warnOfFirstFailure(): OnRuleFailure {
  let hasWarned = false;
  return (error) => {
    if (!hasWarned) process.emitWarning(`A replaced rule failed: ${error}`, { code: 'AMP-2405' });
    hasWarned = true;
  };
}
