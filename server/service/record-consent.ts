/** Records what an owner has seen of a folder or a database, for `ampmesh add` and `ampmesh access consent`. */
import { listFolder } from '../../apps/documents/host/list-folder.ts';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { type Consent, openConsentFile } from '../../apps/sources/consent/consent-file.ts';
import { formatLevels } from '../../apps/sources/consent/formats.ts';
import {
  hasChoices,
  hasRecorded,
  recordAll,
  recordChoices,
} from '../../apps/sources/consent/judge-tables.ts';
import type { FolderSettings } from './parts/folder-part.ts';
import { type PartEntry, readServiceVariables, resolveStatePath } from './service-file.ts';

const readMs = 15_000;

/** Adding a share again consents to this release's formats, but not to waiting columns, copies or dumps. */
export async function recordAdded(
  name: string,
  entry: PartEntry,
  { isNew, hasAllTables }: { readonly isNew: boolean; readonly hasAllTables?: boolean | undefined },
): Promise<void> {
  const file = openConsentFile(folderOfAgent(`${name}-0`));
  const stored: Consent = isNew ? { formats: formatLevels.current } : file.read();
  const earlier = { ...stored, hasAllTables: hasAllTables ?? stored.hasAllTables };

  const { choices, shapes } = await inspectShare(entry, earlier);
  const recorded = hasRecorded(earlier, choices) ? earlier : recordChoices(earlier, choices, shapes);
  file.write({ ...recorded, formats: formatLevels.current });
}

/** Consents to all that a share has now. Without an `entry`, it is no part of the service, and so has no choices. */
export async function recordConsent(agent: string, entry: PartEntry = {}): Promise<void> {
  const file = openConsentFile(folderOfAgent(agent));
  const consent: Consent = { formats: formatLevels.current };
  try {
    consent.hasAllTables = file.read().hasAllTables;
  } catch {
    // A damaged file is replaced.
  }

  const { choices, shapes } = await inspectShare(entry, consent);
  file.write(recordAll(consent, choices, shapes));
}

async function inspectShare(entry: PartEntry, consent: Consent) {
  const settings = entry as FolderSettings;
  if (!hasChoices(settings)) return { choices: {}, shapes: [] };
  if (entry.postgres !== undefined) return inspectDatabase(entry, consent);

  const { openFolderConsent } = await import('../../apps/sources/consent/folder-consent.ts');
  const { listReadable } = await import('../../apps/sources/folder/list-readable.ts');
  const { createClassifier } = await import('../../apps/sources/folder/classify-file.ts');
  const { files } = listFolder(resolveStatePath(settings.folder), undefined, settings);
  const readable = listReadable(files, createClassifier(settings)(files));
  return { choices: settings, shapes: await openFolderConsent(settings).listShapes(readable) };
}

async function inspectDatabase(entry: PartEntry, consent: Consent) {
  const { readTables, toChoices } = await import('../../apps/sources/consent/postgres-consent.ts');
  const { readPassword } = await import('./parts/postgres-part.ts');
  const place = entry.password as string | undefined;
  const password = readServiceVariables()[place?.replace(/^env:/, '') ?? ''] ?? (await readPassword(place));

  const { mask, tables = [] } = entry as FolderSettings;
  const init = { mask, tables, server: { url: String(entry.postgres), password } };
  const choices = toChoices(init, consent);
  return { choices, shapes: [await readTables(init, choices, Date.now() + readMs)] };
}
