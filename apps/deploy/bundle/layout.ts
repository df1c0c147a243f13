/** What a host must know to install a bundle and to run in it. The file is optional. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import * as z from 'zod';
import { type BundleFile, isSafePath } from './archive.ts';
import { findLock } from './locks/managers.ts';
import { readFrom, readManifest } from './locks/manifests.ts';
import { findUvPackages } from './locks/workspace.ts';

const layoutFile = '.ampmesh-bundle.json';

const layoutSchema = z.object({
  /** The folder of the deployed member of a workspace. */
  member: z.string().refine(isSafePath).optional(),
  /** The members of a uv workspace that hold agent files. */
  uvPackages: z.array(z.string()).optional(),
  /** Whether it has Python agents that run in a virtual environment. */
  needsClient: z.boolean().optional(),
});

export type Layout = z.infer<typeof layoutSchema>;

/** Returns the file that describes the bundle's layout, if the bundle needs such a file. */
export function describeLayout(
  root: string,
  entries: readonly string[],
  member?: string,
): readonly BundleFile[] {
  const read = readFrom(root);
  const needsClient =
    entries.some((entry) => entry.endsWith('.py')) && findLock(read, 'python', member) !== undefined;
  const layout: Layout = {
    member,
    uvPackages: findUvPackages(read, entries, member),
    ...(needsClient && { needsClient }),
  };

  const text = JSON.stringify(layout);
  return text === '{}' ? [] : [{ path: layoutFile, content: Buffer.from(text), isExecutable: false }];
}

export function readLayout(bundle: string): Layout {
  return readManifest(readFrom(bundle), layoutFile, layoutSchema);
}

/** The folder in which the developer runs the agents. */
export function findProjectFolder(bundle: string): string {
  return join(bundle, readLayout(bundle).member ?? '');
}

/** Activates the bundle's virtual environment, and puts the commands of its dependencies on `PATH`. */
export function addInstalledPrograms(bundle: string, variables: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const folders = [...new Set([findProjectFolder(bundle), bundle])];
  const findAll = (...names: readonly string[]) =>
    folders.flatMap((folder) => names.map((name) => join(folder, name))).filter(existsSync);

  const [environment] = findAll('.venv');
  const programs = findAll('.venv/bin', '.venv/Scripts', 'node_modules/.bin');
  return {
    ...(environment !== undefined && { VIRTUAL_ENV: environment }),
    ...variables,
    PATH: [programs, variables.PATH ?? []].flat().join(delimiter),
  };
}
