/** The source of an earlier release, with the libraries that it needs. */

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type * as Client from '../../client.ts';
import type { createMeshPeer } from '../../node/runtime/mesh-peer.ts';
import { listFeatures } from '../../protocol/connections/features.ts';
import { oldestRelease } from '../../protocol/connections/releases.ts';
import { directVotesFeature } from '../../protocol/decisions/index.ts';
import { retractsFeature } from '../../protocol/message-types/graph.ts';

const commits = {
  '0.1.0': '0c10ee5',
  '0.2.0': '5c722ab',
  '0.3.0': '95d2d7fd',
  '0.4.0': '9bf99ce7',
  '0.5.0': '8bbe645e',
  '0.6.0': 'ffc86d32',
  '0.7.0': 'e00df28a',
  '0.8.0': 'd076cec8',
  '0.9.0': 'c9350055',
  '0.10.0': '0de02f5b',
  '0.11.0': '7c88ff17',
  '0.12.0': '4a157e5a7',
  '0.13.0': '5a31fa438',
} as const;

export type Release = keyof typeof commits;
export const releases = Object.keys(commits) as Release[];

const releaseOfCommand = new Map<string, Release>();

/**
 * Makes `folder` a link to the release, and returns the path of its command. Do not write there. All tests share one copy,
 * because Node.js caches stripped and compiled code by path.
 */
export function unpackRelease(release: Release, folder: string): string {
  symlinkSync(prepareRelease(release), folder);

  const command = join(folder, 'cli/ampmesh.js');
  releaseOfCommand.set(command, release);
  return command;
}

/** Writes the README, the docs and the examples of a release into `folder`. */
export function unpackManual(release: Release, folder: string): void {
  unpackCommit(commits[release], folder, ['README.md', 'docs', 'examples']);
}

export function readFromRelease(release: Release, path: string): string {
  return execFileSync('git', ['show', `${commits[release]}:${path}`], { encoding: 'utf8' });
}

export function importFromRelease<Module>(release: Release, path: string): Promise<Module> {
  return import(join(prepareRelease(release), path));
}

export function importClient(release: Release): Promise<typeof Client> {
  const hasRootFile = existsSync(join(prepareRelease(release), 'client.ts'));
  return importFromRelease(release, hasRootFile ? 'client.ts' : 'client/index.ts');
}

/** Returns the release's own client if this command runs a node that the current client refuses. */
export function importClientOfOldNode(command = ''): Promise<typeof Client> | undefined {
  const release = releaseOfCommand.get(command);
  const isRefused = release !== undefined && releases.indexOf(release) < releases.indexOf(oldestRelease);
  return isRefused ? importClient(release) : undefined;
}

/** The node of a release for a simulated mesh, which refuses no release. */
export async function importPeer(release: Release): Promise<typeof createMeshPeer> {
  const module = await import(join(prepareRelease(release), 'node/runtime/mesh-peer.ts'));

  return (components, init) => {
    const graphHost = components.graphHost && { ...components.graphHost, listOlderNodes: () => [] };
    const peer = module.createMeshPeer({ ...components, graphHost }, init);
    // The simulator calls this, and releases before 0.11.0 lack it.
    peer.agents.admitJoin ??= () => ({ ok: true });
    peer.features ??= listFeatures().filter(
      (feature) => feature !== directVotesFeature && feature !== retractsFeature,
    );
    return peer;
  };
}

function prepareRelease(release: Release): string {
  return prepareOnce(commits[release], (partial) => {
    unpackCommit(commits[release], partial);
    const libraries = installDependencies(
      releases.indexOf(release) < releases.indexOf('0.11.0') ? '0.11.0' : release,
    );
    symlinkSync(libraries, join(partial, 'node_modules'));

    if (release !== '0.1.0') return;
    // It imports a formatter for terminals that is no longer a dependency, but does not call it on a pipe.
    mkdirSync(join(partial, 'cli/node_modules/pino-pretty'), { recursive: true });
    writeFileSync(join(partial, 'cli/node_modules/pino-pretty/index.js'), 'module.exports = undefined;');
  });
}

/** Returns the `node_modules` of a release. All releases before 0.11.0 run with its libraries too. */
export function installDependencies(release: Release): string {
  const project = prepareOnce(`dependencies-${release}`, (partial) => {
    const hasOwnNode = releases.indexOf(release) < releases.indexOf('0.13.0');
    const files = [
      'package.json',
      'package-lock.json',
      '.npmrc',
      ...(hasOwnNode ? ['scripts/own-node'] : []),
    ];
    unpackCommit(commits[release], partial, files);
    execFileSync('npm', ['ci', '--ignore-scripts'], { cwd: partial });
  });
  return join(project, 'node_modules');
}

function unpackCommit(commit: string, folder: string, paths: readonly string[] = []): void {
  execFileSync('sh', ['-ec', 'git archive "$@" | tar x -C "$0"', folder, commit, ...paths]);
}

/** Returns the shared folder `name`, which `fill` has completed now or in an earlier test. */
function prepareOnce(name: string, fill: (folder: string) => void): string {
  const folder = resolve('.scratch/releases', name);
  if (existsSync(folder)) return folder;

  mkdirSync(dirname(folder), { recursive: true });
  const partial = mkdtempSync(`${folder}-`);
  try {
    fill(partial);
    renameSync(partial, folder);
  } catch (error) {
    rmSync(partial, { recursive: true });
    // Another test file may have been faster.
    if (!existsSync(folder)) throw error;
  }
  return folder;
}
