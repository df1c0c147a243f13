/** A profile describes what many hosts share. It has the fields of `service.yaml`. */
import { globSync, readFileSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { readPackageInfo } from '../../../node/package-info.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { toNodeVariables } from '../node-settings.ts';
import { describeEntry, openPart } from '../part-kinds.ts';
import { fileBytesMax, type PartEntry, parseStateText, readServiceState } from '../service-file.ts';

export type Fields = Readonly<Record<string, unknown>>;

export interface Profile {
  readonly node: Fields;
  /** The other fields at the top of the file, such as `cpuPercent`. */
  readonly service: Fields;
  readonly parts: Readonly<Record<string, PartEntry>>;
}

export const emptyProfile: Profile = { node: {}, service: {}, parts: {} };

const shippedFolder = () => join(readPackageInfo().root, 'deploy', 'profiles');
const listShipped = () => globSync('*.yaml', { cwd: shippedFolder() }).map((file) => basename(file, '.yaml'));

/** The name of a shipped profile, or else an absolute path. */
export const locateProfile = (given: string) => (listShipped().includes(given) ? given : resolve(given));

/** Checks everything that does not depend on the host. @throws AmpError AMP-1501 */
export async function readProfile(given: string): Promise<Profile> {
  const file = listShipped().includes(given) ? join(shippedFolder(), `${given}.yaml`) : resolve(given);
  const info = statSync(file, { throwIfNoEntry: false });
  if (info?.isFile() !== true) {
    throw new AmpError(
      'AMP-1501',
      `The profile ${file} is not a file. These profiles are built in: ${listShipped().join(', ')}.`,
    );
  }
  if (info.size > fileBytesMax) throw new AmpError('AMP-1501', `${file} is larger than 1 MiB.`);

  const text = readFileSync(file, 'utf8');
  const { node, parts } = readServiceState(text, file);
  toNodeVariables(node, file);
  if ('name' in node) throw new AmpError('AMP-1501', `${file}: node: all hosts would have the same name.`);

  for (const [name, entry] of Object.entries(parts)) {
    await checkPart(entry).catch((error: unknown) => {
      if (!(error instanceof AmpError)) throw error;
      throw new AmpError('AMP-1501', `${file}: the part "${name}": ${error.what}`, {}, error);
    });
  }

  const { node: _, parts: __, ...service } = parseStateText(text, file).toJson() as Fields;
  return { node, service, parts };
}

/** The variables that its parts need. */
export function listProfileSecrets(profile: Profile | undefined): string[] {
  return [...JSON.stringify(profile ?? {}).matchAll(/"env:(\w+)"/g)].map(([, name]) => name!);
}

async function checkPart({ onlyIf, ...entry }: PartEntry): Promise<void> {
  if (onlyIf !== undefined && (typeof onlyIf !== 'string' || onlyIf === '')) {
    throw new AmpError('AMP-1501', '"onlyIf" must be a path, or the name of a program.');
  }
  if (describeEntry(entry).kind === 'run') return;

  const { kind, settings } = await openPart(entry);
  if (describeEntry(entry).kind === 'source') await kind.check?.(settings);
}
