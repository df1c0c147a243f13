/** What adding a folder or a file would share, for `add --dry-run` and the web UI. It shares and saves nothing. */
import { basename } from 'node:path';
import { checkConverters } from '../../apps/documents/host/extract/run-tool.ts';
import { listFolder } from '../../apps/documents/host/list-folder.ts';
import { findEnclosingRule } from '../../apps/documents/host/private-places.ts';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { toMaskInit } from '../../apps/masking/masker/fields.ts';
import { readAudienceFile } from '../../apps/masking/stored-rule.ts';
import type { Withheld } from '../../apps/masking/withheld.ts';
import type { Pending } from '../../apps/sources/consent/list-pending.ts';
import type { RecordsPreview } from '../../apps/sources/serve/preview-share.ts';
import { readLeftLimits } from './left-limits.ts';
import {
  type addFolder,
  chooseInclusions,
  extendMasks,
  isSameTarget,
  readTarget,
  toPartName,
} from './manage-parts.ts';
import type { FolderSettings } from './parts/folder-part.ts';
import { previewAdded } from './record-consent.ts';
import { hasService } from './service-client.ts';
import { readServiceState } from './service-file.ts';

export interface SharePreview extends RecordsPreview, Partial<Pending> {
  readonly target: string;
  /** Absent if the whole mesh could read it. */
  readonly audience?: readonly string[] | undefined;
  readonly fileCount: number;
  /** The first 1,000. */
  readonly files: readonly { readonly file: string; readonly bytes: number }[];
  readonly withheld: readonly Withheld[];
}

export type FolderChoices = NonNullable<Parameters<typeof addFolder>[1]>;

const listedMax = 1_000;

/** The settings that the share would have. @throws AmpError AMP-1502 if the path does not exist */
export async function planShare(path: string, { alsoExclude = [], ...options }: FolderChoices) {
  const { folder, isFile } = readTarget(path, options);
  const parts = hasService() ? readServiceState().parts : {};
  const known = Object.keys(parts).find((key) => isSameTarget(parts[key]!, { folder }));
  const name = options.name ?? known ?? toPartName(basename(folder));
  const earlier = name === known ? parts[name] : undefined;
  const kept = earlier ?? readLeftLimits(name, folder);

  const settings: FolderSettings = { ...kept, ...JSON.parse(JSON.stringify(options)), folder, isFile };
  const exclude = [...(settings.exclude ?? []), ...alsoExclude];
  const stored = readAudienceFile(folderOfAgent(`${name}-0`))?.rule;
  return {
    ...settings,
    exclude,
    mask: extendMasks(kept.mask, options.mask),
    tables: settings.tables?.join() === 'all' ? undefined : settings.tables,
    with: options.with ?? (earlier ? stored : (findEnclosingRule(folder) ?? stored))?.audience,
    include:
      (await chooseInclusions({ folder, exclude }, options.include, earlier, known === undefined)) ?? [],
    name,
    isNew: known === undefined,
  };
}

/** Takes the options of `addFolder`. @throws AmpError AMP-1502 if the path does not exist */
export async function previewFolder(
  path: string,
  options: FolderChoices = {},
  timeoutMs?: number,
): Promise<SharePreview> {
  const { converters = {}, ...plan } = await planShare(path, options);
  const { openFolderRecords } = await import('../../apps/sources/folder/folder-records.ts');
  const { previewRecords } = await import('../../apps/sources/serve/preview-share.ts');

  const listing = listFolder(plan.folder, undefined, plan);
  const problems: string[] = [];
  const init = {
    ...plan,
    ...toMaskInit(plan),
    converters: checkConverters(Object.entries(converters)),
    onProblem: (line: string) => void problems.push(`It ${line}`),
  };
  const records = openFolderRecords(init, [...plan.include, 'queries']);
  try {
    const documents = records.divide(listing);
    const served = new Set([...documents.map(({ file }) => file), ...records.listNames()]);
    const files = listing.files.filter(({ file }) => served.has(file));
    const preview = await previewRecords(records, timeoutMs);
    return {
      target: plan.folder,
      audience: plan.with,
      fileCount: files.length,
      files: files.slice(0, listedMax).map(({ file, bytes }) => ({ file, bytes })),
      withheld: listing.withheld,
      ...(await previewAdded(plan.name, plan, plan.isNew)),
      ...preview,
      gaps: [...preview.gaps, ...problems],
    };
  } finally {
    await records.close();
  }
}
