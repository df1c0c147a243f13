/** Puts the steps that reach a subgoal in the place of that subgoal. */
import { hash } from 'node:crypto';
import type { MethodSteps, Subgoal } from './methods.ts';

/** Fields whose texts begin with the name of a step. */
const referringFields = ['after', 'review', 'with', 'if', 'each', 'sees'];
const leadingName = /^[\p{L}\p{N}_-]+/u;
/** Captures `draft` and `.title` in the placeholder `{{ draft.title }}`. */
const placeholder = /\{\{\s*([\p{L}\p{N}_-]+)([\p{L}\p{N}_.-]*)\s*\}\}/gu;
const nameLengthMax = 40;

/**
 * The last step gets the subgoal's name, so that other steps can use its output. The last step waits for all other
 * steps.
 */
export function inlineSteps(parent: string, subgoal: Subgoal, steps: MethodSteps): MethodSteps {
  const names = Object.keys(steps);
  const used = new Map(names.map((name) => [name, listUsedSteps(steps[name], names)]));
  const ends = names.filter((name) => !names.some((other) => other !== name && used.get(other)!.has(name)));
  const last = ends.at(-1);
  const rename = (name: string) => {
    if (name === last) return parent;
    return names.includes(name) ? qualify(parent, name) : name;
  };

  const inlined = names.map((name) => {
    const step = rewrite(steps[name], rename, subgoal.goal) as Record<string, unknown>;
    const isFirst = [...used.get(name)!].every((stepName) => stepName === name);

    if (isFirst) append(step, 'after', subgoal.after);
    if (name === last && ends.length > 1) {
      const implied = step.after === undefined ? [...used.get(name)!] : [];
      append(step, 'after', [...implied, ...ends].filter((stepName) => stepName !== name).map(rename));
    }
    append(step, 'if', subgoal.if);
    return [rename(name), step] as const;
  });
  return Object.fromEntries(inlined);
}

function append(step: Record<string, unknown>, field: string, more: readonly string[]): void {
  if (more.length > 0) step[field] = [step[field] ?? [], more].flat();
}

function qualify(parent: string, name: string): string {
  const whole = `${parent}-${name}`;
  return whole.length <= nameLengthMax
    ? whole
    : `${whole.slice(0, nameLengthMax - 7)}-${hash('sha256', whole).slice(0, 6)}`;
}

function listUsedSteps(step: unknown, names: readonly string[]): ReadonlySet<string> {
  const used = new Set<string>();
  function collect(name: string): string {
    if (names.includes(name)) used.add(name);
    return name;
  }

  rewrite(step, collect, '');
  return used;
}

/** Renames the steps to which a value refers, and replaces `{{goal}}`. */
function rewrite(value: unknown, rename: (name: string) => string, goal: string, field = ''): unknown {
  // A list under `each` has items, and not names.
  if (Array.isArray(value)) {
    return value.map((item) => rewrite(item, rename, goal, field === 'each' ? '' : field));
  }
  if (typeof value === 'object' && value !== null) {
    return Object.fromEntries(
      Object.entries(value).map(([key, field]) => [key, rewrite(field, rename, goal, key)]),
    );
  }
  if (typeof value !== 'string') return value;

  const text = referringFields.includes(field) ? value.replace(leadingName, rename) : value;
  return text.replaceAll(placeholder, (_, name, path) =>
    name === 'goal' ? goal : `{{${rename(name)}${path}}}`,
  );
}
