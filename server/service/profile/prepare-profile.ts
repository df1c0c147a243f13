/** Applies a profile to this machine's state file. The service then restarts only the parts that have changed. */

import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Document, isMap, isScalar } from 'yaml';
import { lacksJournalAccess, partialJournal } from '../../../apps/sources/kinds/command/journal-access.ts';
import { homeFolder } from '../../../node/local/home-folder.ts';
import { writePrivateFile } from '../../../node/local/private-file.ts';
import { removePart } from '../manage-parts.ts';
import { serviceFile } from '../service-client.ts';
import {
  editServiceFile,
  parseStateText,
  readServiceState,
  readServiceText,
  resolveStatePath,
} from '../service-file.ts';
import { planProfile } from './plan-profile.ts';
import { emptyProfile, type Fields, type Profile } from './read-profile.ts';

export type PreparedProfile = ReturnType<typeof prepareProfile>;

/**
 * Changes nothing before `apply`. The caller saves `node`, because those settings also decide the mesh.
 * @param manager who applies it. One manager never removes the parts of another.
 * @throws AmpError AMP-1501, AMP-1502
 */
export function prepareProfile(profile: Profile, manager: string) {
  const lastFile = homeFolder('service', `profile-${manager}.json`);
  const last: Profile = existsSync(lastFile) ? JSON.parse(readFileSync(lastFile, 'utf8')) : emptyProfile;
  const current = readCurrent();
  const { parts, skipped } = selectParts(profile);
  const wanted = { ...profile, parts };
  const patch = planProfile(current, last, wanted);

  const names = Object.keys(patch.parts);
  const changes = Object.entries({
    added: names.filter((name) => !Object.hasOwn(current.parts, name)),
    changed: names.filter((name) => Object.hasOwn(current.parts, name)),
    removed: patch.removed,
    'changed settings': Object.keys({ ...patch.node, ...patch.service }),
  }).flatMap(([verb, all]) => (all.length === 0 ? [] : `${verb} ${all.join(', ')}`));

  async function apply(): Promise<void> {
    if (names.length + Object.keys(patch.service).length > 0) {
      await editServiceFile((document) => {
        // A name such as 2026 is a number in YAML.
        const all = document.get('parts');
        for (const { key } of isMap(all) ? all.items : []) if (isScalar(key)) key.value = String(key.value);

        writeFields(document, [], patch.service);
        for (const name of names) writeFields(document, ['parts', name], patch.parts[name]!);
      });
    }
    for (const name of patch.removed) await removePart(name);
    writePrivateFile(lastFile, JSON.stringify(wanted));
  }

  return { node: patch.node, changes, skipped, hasChangedParts: names.length > 0, apply };
}

function readCurrent(): Profile {
  if (!existsSync(serviceFile())) return emptyProfile;
  const text = readServiceText();
  const { node, parts } = readServiceState(text);
  return { node, parts, service: parseStateText(text).toJson() as Fields };
}

function selectParts(profile: Profile) {
  const parts: Record<string, Fields> = {};
  const skipped: string[] = [];

  for (const [name, { onlyIf, ...entry }] of Object.entries(profile.parts)) {
    if (onlyIf === undefined || isPresent(String(onlyIf))) parts[name] = entry;
    else skipped.push(`${name} is left out, because there is no ${onlyIf}.`);
  }

  for (const [name, { source }] of Object.entries(parts)) {
    if (Array.isArray(source) && lacksJournalAccess(source.map(String))) {
      skipped.push(`${name}: ${partialJournal}`);
    }
  }
  return { parts, skipped };
}

function isPresent(pathOrProgram: string): boolean {
  if (/[/\\]/.test(pathOrProgram)) return existsSync(resolveStatePath(pathOrProgram));
  return (process.env.PATH ?? '').split(delimiter).some((folder) => existsSync(join(folder, pathOrProgram)));
}

function writeFields(document: Document, path: readonly string[], fields: Fields): void {
  for (const [field, value] of Object.entries(fields)) {
    if (value === undefined) document.deleteIn([...path, field]);
    else document.setIn([...path, field], document.createNode(value));
  }
}
