/**
 * Loads and validates a scenario file, with the files that it extends and its parameters. Every error names the file,
 * line and column, and suggests a fix.
 */

import { dirname, isAbsolute, resolve } from 'node:path';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { commonKeys } from './common-keys.ts';
import { addReleasedNames, readAliased, resolveKeys, resolveName, resolveTree } from './deprecated-names.ts';
import {
  type Located,
  type LocatedMap,
  mapScalars,
  mergeLocated,
  parseLocated,
  type ScalarValue,
  scalar,
  scenarioError,
  suggestKey,
  toPlain,
} from './located.ts';
import type { Fail, ScenarioModel } from './model.ts';
import { checkShape, type Field, text } from './shape.ts';
import { type Point, parseValues } from './sweep.ts';

/** The scenario metadata stored with results, so that they can be read without the scenario file. */
export interface ScenarioAbout {
  readonly name: string;
  /** The question it answers, one sentence. */
  readonly question: string;
  /** Where a replicated result comes from. */
  readonly source?: string | undefined;
  readonly model: Pick<ScenarioModel, 'name'>;
  readonly parameters: Readonly<Record<string, ScalarValue>>;
  /** Parameters that no setting refers to as `$name`. Older results do not record them. */
  readonly unusedParameters?: readonly string[] | undefined;
  readonly thresholds: readonly Threshold[];
  readonly metrics: readonly string[];
  /** Set if the scenario lists no metrics, and so has those of its model. */
  readonly hasDefaultMetrics?: boolean | undefined;
  /** Axis titles for parameters, with units. Older results have none. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Each metric's description and unit. */
  readonly meanings: Readonly<Record<string, string>>;
  /** The metrics whose description comes from the model, and not from the scenario. */
  readonly builtInMeanings?: readonly string[] | undefined;
  /** The types that the scenario declares. The types of other metrics are inferred. */
  readonly types?: Readonly<Record<string, MetricType>> | undefined;
  readonly plots?: readonly PlotRequest[] | undefined;
}

/** `binary` is 0 or 1 in each run, and `share` lies between 0 and 1. */
export type MetricType = 'binary' | 'share' | 'number';
type MetricEntry = string | { readonly type: MetricType; readonly label?: string };

/** A plot of the metric `y` against a parameter, another metric or `peers`, or of its distribution. */
export interface PlotRequest {
  /** Without `x`, the plot shows the cumulative distribution of `y`. */
  readonly x?: string;
  readonly y: string;
  /** `log-log` also fits a power law. */
  readonly scale?: 'linear' | 'log-log';
  /** A metric that holds the predicted value of `y`. It is drawn dashed, in place of the line through the means. */
  readonly theory?: string;
}

/** A scenario before parameter substitution. This is enough to list it and to expand its grid. */
export interface ScenarioFile extends ScenarioAbout {
  readonly path: string;
  readonly model: ScenarioModel;
  readonly sweep: Readonly<Record<string, readonly ScalarValue[]>>;
  readonly seeds: string;
  /** The merged tree, for {@link resolveScenario}. */
  readonly tree: LocatedMap;
}

export interface Threshold {
  readonly metric: string;
  readonly statistic: 'mean' | 'min' | 'max' | 'median';
  readonly atLeast?: number;
  readonly atMost?: number;
  /** Restricts the threshold to grid points with these parameter values. By default it applies everywhere. */
  readonly where?: Point;
}

export interface LoadInit {
  /** The caller replaces parameters and checks the result, so the defaults need not be valid. */
  readonly isOverridden?: boolean;
  readonly models: readonly ScenarioModel[];
  readonly readFile: (path: string) => string;
}

/** The maximum length of a chain of `extends`. */
const extendsDepthMax = 10;

/**
 * Read a scenario and whatever it extends, and check it with its default parameters.
 * @throws AmpError AMP-1902 with file, line, column and a suggestion.
 */
export function loadScenario(path: string, init: LoadInit): ScenarioFile {
  const written = readTree(path, init, []);
  const model = findModel(written, init.models);
  const tree = resolveTree(written, new Set(Object.keys(model.keys)));
  const keys = { ...commonKeys, ...model.keys };
  checkKnownKeys(tree, keys);
  const plainOf = (key: string): unknown => {
    const node = tree.entries.get(key)?.node;
    if (node !== undefined) checkShape(node, keys[key]!.shape, key);
    return node === undefined ? undefined : toPlain(node);
  };
  const parameters = (plainOf('parameters') ?? {}) as Record<string, ScalarValue>;
  const sweep = (plainOf('sweep') ?? {}) as Record<string, ScalarValue | readonly ScalarValue[]>;
  const named = plainOf('metrics') as readonly string[] | Readonly<Record<string, MetricEntry>> | undefined;
  const entries = Object.entries(named === undefined || isList(named) ? {} : named);
  const own = Object.fromEntries(
    entries.map(([name, entry]) => [name, typeof entry === 'string' ? entry : (entry.label ?? name)]),
  );
  const types = entries.flatMap(([name, entry]) =>
    typeof entry === 'string' ? [] : [[name, entry.type] as const],
  );
  const extra = Object.entries(model.metricsByKey ?? {}).find(([key]) => tree.entries.has(key))?.[1];
  const file: ScenarioFile = {
    path,
    name: textOf(plainOf('name')),
    question: textOf(plainOf('question')),
    source: plainOf('source') as string | undefined,
    model,
    parameters,
    unusedParameters: findUnused(tree, model, Object.keys(parameters)),
    labels: (plainOf('labels') ?? {}) as Record<string, string>,
    sweep: Object.fromEntries(Object.entries(sweep).map(([key, values]) => [key, parseValues(values)])),
    seeds: String(plainOf('seeds') ?? '1..5'),
    metrics: named !== undefined && isList(named) ? named : Object.keys(named ?? extra ?? model.metrics),
    hasDefaultMetrics: named === undefined,
    builtInMeanings: Object.keys(model.metrics).filter((name) => !Object.hasOwn(own, name)),
    meanings: { ...addReleasedNames(model.metrics), ...extra, ...own },
    ...(types.length > 0 && { types: Object.fromEntries(types) }),
    plots: plainOf('plots') as readonly PlotRequest[] | undefined,
    thresholds: ((plainOf('thresholds') as Threshold[] | undefined) ?? []).map((threshold) => ({
      ...threshold,
      statistic: threshold.statistic ?? 'mean',
    })),
    tree,
  };
  const hasOwnMetrics = model.ownMetricsKeys?.some((key) => tree.entries.has(key)) === true;
  checkNames(file, Object.keys({ ...model.metrics, ...extra }), hasOwnMetrics);
  if (init.isOverridden !== true) resolveScenario(file, {});
  return file;
}

function findUnused(
  tree: LocatedMap,
  model: ScenarioModel,
  parameters: readonly string[],
): readonly string[] {
  const written = new Set<ScalarValue>();
  for (const [key, { node }] of tree.entries) {
    if (Object.hasOwn(model.keys, key)) {
      mapScalars(node, (value) => {
        written.add(value);
        return value;
      });
    }
  }
  return parameters.filter((name) => !written.has(`$${name}`));
}

function isList(value: object): value is readonly string[] {
  return Array.isArray(value);
}

/** The thresholds that are judged at a point of the grid. */
export function thresholdsAt({ thresholds, parameters }: ScenarioAbout, point: Point): readonly Threshold[] {
  return thresholds.filter(({ where = {} }) =>
    Object.entries(where).every(([name, value]) => (readAliased(point, name) ?? parameters[name]) === value),
  );
}

/**
 * Returns the model settings for a grid point. The point's values override the parameters' defaults.
 * @throws AmpError AMP-1902 when the result does not fit the model, AMP-1903 for an unknown parameter.
 */
export function resolveScenario(file: ScenarioFile, given: Point): Readonly<Record<string, unknown>> {
  const point = resolveKeys(given, file.parameters);
  // Every scenario that can have variants has this parameter without declaring it.
  const hasVariant = 'variant' in point && 'variant' in file.model.keys && !('variant' in file.parameters);
  for (const name of Object.keys(point)) {
    if (!Object.hasOwn(file.parameters, name) && !(hasVariant && name === 'variant')) {
      throw new AmpError(
        'AMP-1903',
        `The scenario ${file.name} has no parameter ${name}. ${suggestKey(name, Object.keys(file.parameters))}`,
      );
    }
  }
  const values = { ...file.parameters, ...point };
  const entries = new Map([...file.tree.entries].filter(([key]) => Object.hasOwn(file.model.keys, key)));
  const settings = mapScalars({ kind: 'map', at: file.tree.at, entries }, (value, at) => {
    if (typeof value !== 'string' || !value.startsWith('$')) return value;
    const name = value.slice(1);
    const found = Object.hasOwn(values, name) ? values[name] : undefined;
    if (found === undefined) {
      throw scenarioError(at, `the parameter ${value} does not exist`, suggestKey(name, Object.keys(values)));
    }
    return found;
  });
  checkShape(settings, { type: 'map', keys: file.model.keys }, '');
  const plain = toPlain(settings) as Record<string, unknown>;
  for (const [key, { defaults }] of Object.entries(file.model.keys)) {
    if (defaults !== undefined) plain[key] = { ...defaults, ...(plain[key] as object | undefined) };
  }
  if (hasVariant) plain.variant = String(point.variant);
  const fail: Fail = (key, what, suggestion) => {
    const at = file.tree.entries.get(key)?.keyAt ?? file.tree.at;
    throw scenarioError(at, what, suggestion);
  };
  Object.assign(plain, file.model.derive?.(plain, fail));
  file.model.check?.(plain, fail);
  return plain;
}

function readTree(path: string, init: LoadInit, stack: readonly string[]): LocatedMap {
  let content: string;
  try {
    content = init.readFile(path);
  } catch (cause) {
    throw new AmpError('AMP-1903', `The scenario file ${path} cannot be read.`, { path }, cause);
  }
  const tree = parseLocated(content, path);
  const extended = tree.entries.get('extends');
  if (extended === undefined) return tree;
  checkShape(extended.node, text, 'extends');
  const name = textOf(toPlain(extended.node));
  const parent = isAbsolute(name) ? name : resolve(dirname(path), name);
  const chain = [...stack, path];
  if (chain.includes(parent)) {
    throw scenarioError(
      extended.node.at,
      `\`extends\` forms a cycle: ${[...chain, parent].join(' → ')}`,
      'Remove `extends` from one of these files.',
    );
  }
  if (chain.length > extendsDepthMax) {
    throw scenarioError(extended.node.at, `\`extends\` is more than ${extendsDepthMax} files deep`);
  }
  let below: Located;
  try {
    below = readTree(parent, init, chain);
  } catch (error) {
    if (isErrorNamed(error, 'bad-experiment')) {
      throw scenarioError(
        extended.node.at,
        `there is no file ${parent}`,
        'Write a path relative to this file.',
      );
    }
    throw error;
  }
  // The extended file may be a built-in scenario, whose parameters have been renamed.
  const parameters = below.kind === 'map' ? below.entries.get('parameters')?.node : undefined;
  return mergeLocated(
    below,
    parameters?.kind === 'map' ? resolveTree(tree, parameters.entries, true) : tree,
  ) as LocatedMap;
}

function findModel(tree: LocatedMap, models: readonly ScenarioModel[]): ScenarioModel {
  const names = models.map((model) => model.name);
  const node = tree.entries.get('model')?.node ?? scalar(tree.at, null);
  if (node.kind === 'scalar' && node.value === null) {
    throw scenarioError(tree.at, '`model` is missing', `Write one of: ${names.join(', ')}.`);
  }
  checkShape(node, { type: 'text', oneOf: names }, 'model');
  return models.find((model) => model.name === toPlain(node))!;
}

/** Checks only for unknown and missing keys, because values may still contain parameters. */
function checkKnownKeys(tree: LocatedMap, keys: Readonly<Record<string, Field>>): void {
  const open = Object.fromEntries(
    Object.entries(keys).map(([key, field]) => [key, { ...field, shape: { type: 'anything' } as const }]),
  );
  checkShape(tree, { type: 'map', keys: open }, '');
}

/** Metrics and swept parameters must exist. */
function checkNames(file: ScenarioFile, metrics: readonly string[], hasOwnMetrics: boolean): void {
  const checkAll = (key: string, names: readonly string[], known: readonly string[], what: string) => {
    const node = file.tree.entries.get(key)?.node;
    names.forEach((name, i) => {
      if (known.includes(resolveName(name, (candidate) => known.includes(candidate)))) return;
      throw scenarioError(
        placeOf(node, i, name) ?? file.tree.at,
        `there is no ${what} ${name}`,
        suggestKey(name, known),
      );
    });
  };
  if (!hasOwnMetrics) checkAll('metrics', file.metrics, metrics, 'metric');
  checkAll('sweep', Object.keys(file.sweep), Object.keys(file.parameters), 'parameter');
  checkAll('labels', Object.keys(file.labels ?? {}), Object.keys(file.parameters), 'parameter');
  const { plots = [] } = file;
  checkAll(
    'plots',
    plots.map(({ y }) => y),
    file.metrics,
    'entry under `metrics` named',
  );
  checkAll(
    'plots',
    plots.map(({ x, y }) => x ?? y),
    [...file.metrics, ...Object.keys(file.parameters), ...('peers' in file.model.keys ? ['peers'] : [])],
    'parameter or metric',
  );
  const theories = plots.map(({ y, theory }) => theory ?? y);
  if (!hasOwnMetrics) checkAll('plots', theories, metrics, 'metric');
  if (plots.some(({ x, theory }) => x === undefined && theory !== undefined)) {
    const { at } = file.tree.entries.get('plots')!.node;
    throw scenarioError(
      at,
      'a plot with `theory` has no `x`',
      'Name the parameter that the theory depends on.',
    );
  }
  const wanted = file.thresholds.map((threshold) => threshold.metric);
  if (!hasOwnMetrics) checkAll('thresholds', wanted, metrics, 'metric');
  const thresholds = file.tree.entries.get('thresholds')?.node;
  file.thresholds.forEach((threshold, i) => {
    const at = thresholds?.kind === 'list' ? thresholds.items[i]!.at : file.tree.at;
    const known = Object.keys(file.parameters);
    for (const name of Object.keys(threshold.where ?? {})) {
      if (!known.includes(name)) {
        throw scenarioError(at, `there is no parameter ${name}`, suggestKey(name, known));
      }
    }
    if (threshold.atLeast !== undefined || threshold.atMost !== undefined) return;
    throw scenarioError(
      at,
      `the threshold on ${threshold.metric} has no lower or upper bound`,
      'Add `atLeast` or `atMost`.',
    );
  });
}

function placeOf(node: Located | undefined, index: number, name: string) {
  if (node?.kind === 'list') return node.items[index]?.at;
  return node?.kind === 'map' ? node.entries.get(name)?.keyAt : undefined;
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
