/** Finds the project that a command line names, and the files in it that define agents. */

import { globSync, readFileSync, statSync } from 'node:fs';
import { isAbsolute, join, relative, resolve, sep } from 'node:path';
import type { Release } from '../../apps/deploy/plan/plan.ts';
import { readScalingFile, type ScalingFile } from '../../apps/launch/autoscaler/scaling-file.ts';
import { AmpError } from '../../protocol/errors.ts';
import { listAgentFiles } from '../agent/dev/source-files.ts';

export interface Entries {
  readonly folder: string;
  /** Relative to the folder, with `/`. */
  readonly entries: readonly string[];
  /** The variables that its YAML files name as `env:NAME`. */
  readonly variables: readonly string[];
  readonly needs: Release['needs'];
}

const isYaml = (path: string) => /\.ya?ml$/i.test(path);
/** Other YAML files of a project, such as `compose.yaml`, have none of these at the top level. */
const agentField = /^["']?(can|run|knowledge)["']? *:/m;

/**
 * @param paths a project's folder, or agent files of the project in the current folder
 * @throws AmpError AMP-1502 if there is no agent, AMP-1501 for an invalid YAML file
 */
export function findEntries(paths: readonly string[]): Entries {
  const [first = '.'] = paths;
  const isFolder = paths.length <= 1 && statSync(first, { throwIfNoEntry: false })?.isDirectory() === true;
  const folder = resolve(isFolder ? first : '.');
  const yamlFiles = isFolder
    ? globSync('*.{yaml,yml}', { cwd: folder })
        .map((name) => join(folder, name))
        .filter((path) => agentField.test(readFileSync(path, 'utf8')))
    : paths.filter((path) => isYaml(path) && statSync(path, { throwIfNoEntry: false })?.isFile());
  const files = [
    ...listAgentFiles(isFolder ? [folder] : paths.filter((path) => !yamlFiles.includes(path))),
    ...yamlFiles,
  ];
  const entries = files.map((path) => relative(folder, resolve(path)).replaceAll(sep, '/')).sort();
  const outside = entries.find((path) => path.startsWith('../') || isAbsolute(path));
  if (outside !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `${outside} is outside the current folder. Run this command in the project's folder.`,
    );
  }
  if (entries.length === 0) {
    const todo =
      'Name the files, as in "ampmesh deploy src/agents.ts", or write some with "ampmesh agent new".';
    throw new AmpError('AMP-1502', `No file at the top of ${folder} defines an agent.`, {}, undefined, todo);
  }
  const agents = yamlFiles.map((path) => readScalingFile(path, readFileSync(path, 'utf8')));
  const texts = agents.map(({ text }) => text).join('\n');
  const variables = [...texts.replaceAll(/(^|\s)#.*/g, '').matchAll(/\benv:(\w+)/g)].map(([, name]) => name!);
  return { folder, entries, variables, needs: combineNeeds(agents) };
}

/** A replica's agents run on one machine. They may share a model, so the largest need for GPU memory counts. */
function combineNeeds(agents: readonly ScalingFile[]): Release['needs'] {
  const all = agents.flatMap(({ needs }) => needs ?? []);
  if (all.length === 0) return undefined;

  return {
    gpuMemory: Math.max(...all.map(({ gpuMemory = 0 }) => gpuMemory)),
    model: [...new Set(all.flatMap(({ model = [] }) => model))],
    tools: [...new Set(all.flatMap(({ tools = [] }) => tools))],
  };
}
