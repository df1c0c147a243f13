/** Records what an owner has seen of a folder or a database, for `ampmesh add` and `ampmesh access consent`. */
import { listFolder } from '../../apps/documents/host/list-folder.ts';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { type Consent, openConsentFile } from '../../apps/sources/consent/consent-file.ts';
import { formatLevels } from '../../apps/sources/consent/formats.ts';
import {
  hasChoices,
  hasRecorded,
  listWaiting,
  recordAll,
  recordChoices,
} from '../../apps/sources/consent/judge-tables.ts';
import { listPending, type Pending } from '../../apps/sources/consent/list-pending.ts';
import type { FolderSettings } from './parts/folder-part.ts';
import { type PartEntry, readServiceVariables, resolveStatePath } from './service-file.ts';

const readMs = 15_000;
const nothingPending: Pending = { waiting: [], unmatchedMasks: [] };
const noShare = { choices: {}, shapes: [], findPending: async (_: Consent) => nothingPending };

/** Adding a share again consents to this release's formats, but not to waiting columns, copies or dumps. */
export async function recordAdded(
  name: string,
  entry: PartEntry,
  { isNew, hasAllTables }: { readonly isNew: boolean; readonly hasAllTables?: boolean | undefined },
): Promise<void> {
  const file = openConsentFile(folderOfAgent(`${name}-0`));
  const stored: Consent = isNew ? { formats: formatLevels.current } : file.read();
  const earlier = { ...stored, hasAllTables: hasAllTables ?? stored.hasAllTables };

  const { choices, shapes } = hasChoices(entry as FolderSettings)
    ? await inspectShare(entry, earlier)
    : noShare;
  const recorded = hasRecorded(earlier, choices) ? earlier : recordChoices(earlier, choices, shapes);
  file.write({ ...recorded, formats: formatLevels.current });
}

/** Returns what would still wait for consent after `recordAdded`, without storing anything. */
export async function previewAdded(name: string, entry: PartEntry, isNew: boolean): Promise<Pending> {
  if (!hasChoices(entry as FolderSettings)) return nothingPending;
  const earlier = isNew ? { formats: formatLevels.current } : readOrReset(`${name}-0`);
  const { choices, shapes, findPending } = await inspectShare(entry, earlier);
  const recorded = hasRecorded(earlier, choices) ? earlier : recordChoices(earlier, choices, shapes);
  return findPending({ ...recorded, formats: formatLevels.current });
}

/**
 * Lists what waits in a share. `record` consents to just that state.
 * Without an `entry`, the share is no part of the service, and so has no choices.
 */
export async function prepareConsent(agent: string, entry: PartEntry = {}) {
  const earlier = readOrReset(agent);
  const consent: Consent = { formats: formatLevels.current, hasAllTables: earlier.hasAllTables };
  const { choices, shapes, findPending } = await inspectShare(entry, consent);
  return {
    pending: await findPending(earlier),
    hasNewFormats: earlier.formats < formatLevels.current && entry.postgres === undefined,
    record: () => openConsentFile(folderOfAgent(agent)).write(recordAll(consent, choices, shapes)),
  };
}

/** A damaged record covers nothing. */
function readOrReset(agent: string): Consent {
  try {
    return openConsentFile(folderOfAgent(agent)).read();
  } catch {
    return { formats: formatLevels.first, seen: [] };
  }
}

async function inspectShare(entry: PartEntry, consent: Consent) {
  if (entry.postgres !== undefined) return inspectDatabase(entry, consent);
  return entry.folder === undefined ? noShare : inspectFolder(entry as FolderSettings);
}

async function inspectFolder(settings: FolderSettings) {
  const { openFolderConsent } = await import('../../apps/sources/consent/folder-consent.ts');
  const { listReadable } = await import('../../apps/sources/folder/list-readable.ts');
  const { createClassifier } = await import('../../apps/sources/folder/classify-file.ts');
  const { files } = listFolder(resolveStatePath(settings.folder), undefined, settings);
  const readable = listReadable(files, createClassifier(settings)(files));
  const { listShapes, review } = openFolderConsent(settings);
  const shapes = await listShapes(readable);

  async function findPending(consent: Consent): Promise<Pending> {
    const included = readable.filter(
      ({ needs }) => needs === undefined || settings.include?.some((inclusion) => inclusion === needs),
    );
    const { waitingFiles, waitingColumns } = await review(included, consent);
    return listPending(
      waitingFiles.map(({ file }) => file),
      waitingColumns,
      shapes,
      settings,
    );
  }
  return { choices: settings, shapes, findPending };
}

async function inspectDatabase(entry: PartEntry, consent: Consent) {
  const { readTables, toChoices } = await import('../../apps/sources/consent/postgres-consent.ts');
  const { readPassword } = await import('./parts/postgres-part.ts');
  const place = entry.password as string | undefined;
  const password = readServiceVariables()[place?.replace(/^env:/, '') ?? ''] ?? (await readPassword(place));

  const { mask, unmask, tables = [] } = entry as FolderSettings;
  const init = { mask, tables, server: { url: String(entry.postgres), password } };
  const choices = toChoices(init, consent);
  const shape = await readTables(init, choices, Date.now() + readMs);

  async function findPending({ seen }: Consent): Promise<Pending> {
    const shared = shape.tables.filter(({ name }) => choices.tables?.includes(name));
    const columns = listWaiting(shared, seen?.[0]?.tables ?? [], choices);
    return listPending([], columns, [shape], { ...choices, unmask });
  }
  return { choices, shapes: [shape], findPending };
}
