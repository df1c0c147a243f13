/** The library of methods for `flow plan`. A method is a workflow for a kind of goal, and its steps may be goals too. */
import { existsSync, globSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, parse } from 'node:path';
import { stringify } from 'yaml';
import * as z from 'zod';
import { FlowMistakes, type FlowShown, flowNameForm } from '../../apps/workflows/index.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { AmpError } from '../../protocol/errors.ts';
import { readFlowFile } from './read-flow-file.ts';
import { standardMethods } from './standard-methods.ts';

export type MethodSteps = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

export interface Method {
  /** Methods of one name are alternatives, and are tried in order. */
  readonly name: string;
  /** Goals that the method reaches. Without any, it is used only by name. */
  readonly for: readonly string[];
  /** Defaults of the method's placeholders. */
  readonly set?: Readonly<Record<string, unknown>> | undefined;
  readonly steps: MethodSteps;
}

const texts = z.preprocess((given) => [given ?? []].flat(), z.array(z.string().min(1)));

const methodSchema = z.strictObject({
  name: z.string().regex(flowNameForm).optional(),
  for: texts.default([]),
  set: z.record(z.string(), z.json()).optional(),
  steps: z
    .record(z.string(), z.looseObject({}))
    .refine((steps) => Object.keys(steps).length > 0, 'needs a step'),
});

export const subgoalSchema = z.strictObject({
  goal: z.string().min(1),
  method: z.string().optional(),
  after: texts.default([]),
  if: texts.default([]),
});
export type Subgoal = z.infer<typeof subgoalSchema>;

const ownFolder = () => homeFolder('methods');

/** Those of `folder` come first, then the user's, then the standard ones. @throws AmpError AMP-1502, AMP-2601 */
export function readMethods(folder?: string): readonly Method[] {
  if (folder !== undefined && !existsSync(folder)) {
    throw new AmpError('AMP-1502', `${folder} does not exist.`);
  }

  const paths = [folder ?? [], ownFolder()].flat().flatMap((cwd) =>
    globSync('*.{yaml,yml}', { cwd })
      .sort()
      .map((name) => join(cwd, name)),
  );
  return [...paths.map(readMethod), ...standardMethods];
}

function readMethod(path: string): Method {
  return readFlowFile<unknown>(path).located((written) => {
    const { name = parse(path).name, ...method } = check(methodSchema, written, []);
    for (const [step, fields] of Object.entries(method.steps)) {
      if ('goal' in fields) check(subgoalSchema, fields, ['steps', step]);
    }
    return { name, ...method };
  });
}

function check<Value>(schema: z.ZodType<Value>, value: unknown, place: readonly string[]): Value {
  const read = schema.safeParse(value);
  if (read.success) return read.data;

  throw new FlowMistakes(
    read.error.issues.map(({ path, message }) => ({
      path: [...place, ...path],
      what: `${[...place, ...path].join('.') || 'A method'}: ${message}`,
    })),
  );
}

/** Saves the workflow of a complete run, and returns the file. @throws AmpError AMP-1502 */
export function saveMethod(name: string, { id, end, order }: FlowShown): string {
  const { goal, set, steps, rules, result, tell, on } = order.flow;
  const path = join(ownFolder(), `${name}.yaml`);
  if (!flowNameForm.test(name)) {
    throw new AmpError(
      'AMP-1502',
      'A method’s name has a letter, then up to 39 letters, digits, "-" or "_".',
    );
  }
  if (end !== 'complete') {
    throw new AmpError('AMP-1502', `The run ${id} is ${end ?? 'still running'}, so it is not saved.`);
  }
  const hasWorkflowOnlyFields = (rules ?? result ?? tell ?? on) !== undefined;
  if (hasWorkflowOnlyFields) {
    throw new AmpError(
      'AMP-1502',
      'A method has only steps, so this workflow would lose its "rules", "result", "tell" or "on".',
    );
  }
  if (existsSync(path)) throw new AmpError('AMP-1502', `${path} already exists.`);

  mkdirSync(ownFolder(), { recursive: true, mode: 0o700 });
  writeFileSync(path, stringify({ for: goal && [goal], set, steps }, { lineWidth: 0 }));
  return path;
}
