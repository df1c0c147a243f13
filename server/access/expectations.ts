/** The owner's expectations in `access.yaml`: who must never reach a part or a path, and who must. */
import { existsSync, readFileSync } from 'node:fs';
import { parse } from 'yaml';
import * as z from 'zod';
import { listFolder } from '../../apps/documents/host/list-folder.ts';
import { nameInside } from '../../apps/masking/exclusions.ts';
import { toRealPath } from '../../apps/masking/exit.ts';
import type { Subject } from '../../node/access/index.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { AmpError } from '../../protocol/errors.ts';
import { resolveStatePath } from '../service/service-file.ts';
import type { ListedResource } from './list-resources.ts';
import { decideFor } from './show-access.ts';

const targetsSchema = z.record(z.string(), z.array(z.string().min(1))).optional();
const fileSchema = z.strictObject({ never: targetsSchema, may: targetsSchema });

export interface Expectation {
  readonly expects: 'never' | 'may';
  /** A person, a group or a machine. */
  readonly who: string;
  /** The name of a part, or a path. */
  readonly target: string;
  /** Set for an expectation of another machine. */
  readonly machine?: string | undefined;
  /** For a path on that machine: the shares that serve the path. */
  readonly shares?: readonly string[] | undefined;
}

export interface TestedExpectation extends Expectation {
  /** `unknown` means that it could not be tested. */
  readonly outcome: 'holds' | 'broken' | 'unknown';
  readonly reason: string;
}

export interface AccessState {
  readonly subjects: readonly Subject[];
  readonly resources: readonly ListedResource[];
}

export const expectationsFile = () => homeFolder('access.yaml');

/** @throws AmpError AMP-1501 */
export function readExpectations(): readonly Expectation[] {
  const file = expectationsFile();
  if (!existsSync(file)) return [];
  try {
    const read = fileSchema.parse(parse(readFileSync(file, 'utf8')) ?? {});
    return (['never', 'may'] as const).flatMap((expects) =>
      Object.entries(read[expects] ?? {}).flatMap(([who, targets]) =>
        targets.map((target) => ({ expects, who, target })),
      ),
    );
  } catch (error) {
    const problem = error instanceof z.ZodError ? z.prettifyError(error) : (error as Error).message;
    throw new AmpError(
      'AMP-1501',
      `${file}: ${problem}`,
      { file },
      error,
      'Write lines such as: never: { bob: [~/Docs/hr] }',
    );
  }
}

export function testExpectation(
  expectation: Expectation,
  { subjects, resources }: AccessState,
): TestedExpectation {
  const { expects, who } = expectation;
  const end = (outcome: TestedExpectation['outcome'], reason: string) => ({
    ...expectation,
    outcome,
    reason,
  });

  const meant = subjects.filter(
    ({ name, identities }) => name === who || identities[0]?.groups.includes(who),
  );
  if (meant.length === 0) return end('unknown', `the mesh has no person, group or machine "${who}"`);
  const ways = findWays(expectation, resources);
  if (ways === undefined) {
    return end('unknown', 'no folder, queue or running part has this name, and it is no existing path');
  }

  for (const subject of meant) {
    const rows = ways.map((way) => decideFor(subject, 'use', way));
    const open = rows.find(({ isAllowed }) => isAllowed === true);
    const unsure = rows.find(({ isAllowed }) => isAllowed === null);
    if (open === undefined && unsure !== undefined) return end('unknown', unsure.reason);
    if (expects === 'never' && open !== undefined) {
      return end('broken', `${subject.name} may use the ${open.kind} ${open.name}: ${open.reason}`);
    }
    if (expects === 'may' && open === undefined) {
      return end('broken', `${subject.name} is refused: ${rows[0]?.reason ?? 'no share has it'}`);
    }
  }
  return end('holds', '');
}

/** A name means the parts of the expectation's own machine, or else those of the whole mesh. */
function findWays(
  { target, machine, shares }: Expectation,
  resources: readonly ListedResource[],
): readonly ListedResource[] | undefined {
  const own = resources.filter((resource) => resource.machine === machine);
  if (shares !== undefined) return own.filter(({ kind, name }) => kind === 'folder' && shares.includes(name));
  const named = [own, resources].map((some) => findNamed(target, some)).find(({ length }) => length > 0);
  return named ?? (machine === undefined ? findShares(target, own) : undefined);
}

export function findNamed(target: string, resources: readonly ListedResource[]): readonly ListedResource[] {
  const isNamed = (name = '') => name === target || name.replace(/-\d+$/, '') === target;
  return resources.filter(({ name, parent }) => isNamed(name) || isNamed(parent?.name));
}

/** The shares that serve a file at or below this path. */
export function findShares(
  target: string,
  resources: readonly ListedResource[],
): readonly ListedResource[] | undefined {
  const path = toRealPath(resolveStatePath(target));
  if (!/[/\\]/.test(target) || !existsSync(path)) return undefined;
  return resources.filter(
    ({ files }) =>
      files &&
      listFolder(files.folder, undefined, files).files.some(
        (file) =>
          nameInside(path, files.include?.includes('links') ? toRealPath(file.path) : file.path) !==
          undefined,
      ),
  );
}
