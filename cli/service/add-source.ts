/** `ampmesh add --source`. */

import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { changeAudienceFile } from '../../apps/documents/host/audience-file.ts';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { fillTemplate, takesIdentifier } from '../../apps/sources/kinds/command/command-template.ts';
import { UndeclaredCodeError } from '../../apps/sources/kinds/command/run-command.ts';
import { previewShare } from '../../apps/sources/serve/preview-share.ts';
import { AmpError } from '../../protocol/errors.ts';
import { splitCommand } from '../../protocol/text/split-command.ts';
import { addPart, type PartStatus, toPartName } from '../../server/service/index.ts';
import { refuseOpenShare, wouldBeOpen } from '../../server/service/open-shares.ts';
import { describeEntry, openPart } from '../../server/service/part-kinds.ts';
import {
  openSourceKind,
  type SourceSettings,
  sourceTimeoutMs,
} from '../../server/service/parts/source-part.ts';
import { serviceFile } from '../../server/service/service-client.ts';
import { readServiceState } from '../../server/service/service-file.ts';
import { readDailyFlag } from '../access/rule-flags.ts';
import { type FolderFlags, readFolderFlags } from '../flags/folder-flags.ts';
import { readToolShare, type ShareFlags } from '../flags/share-flags.ts';
import { readSpanMs } from '../jobs/as-person.ts';
import { note } from '../terminal/screen.ts';
import { listGiven, refuseFlag } from './add-server.ts';
import { noFiles, type ReviewFlags, showPreview } from './review-share.ts';

type SourceFlags = FolderFlags &
  ReviewFlags &
  ShareFlags & { readonly daily?: string; readonly mcp?: string; readonly env: readonly string[] };

const ownFlags = [
  'source',
  'mcp',
  'name',
  'with',
  'open',
  'readers',
  'hosted',
  'unmask',
  'dryRun',
  'yes',
  'include',
  'daily',
  'timeout',
  'env',
  'force',
  'json',
];
const shellSigns = ['|', '&&', '||', ';', '>', '<', '2>&1'];
const trialWindowMs = 60_000;

/** Runs the command once, so that a mistake is reported at once. Adding it again keeps the options that are not given. */
export async function addSource(
  command: string,
  flags: SourceFlags,
  saveSecrets: (settingsJson: string) => Promise<void>,
): Promise<PartStatus | undefined> {
  const allowed = flags.mcp === undefined ? ownFlags : [...ownFlags, 'key'];
  refuseFlag(
    listGiven(flags).find((flag) => !allowed.includes(flag)),
    'a source',
  );
  const words = splitCommand(command);
  const sign = command
    .replaceAll(/"[^"]*"|'[^']*'/g, '')
    .split(/\s+/)
    .find((word) => shellSigns.includes(word));
  if (sign !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `A source runs without a shell, so "${sign}" does not work. Put the command into a script.`,
    );
  }

  const parts = existsSync(serviceFile()) ? readServiceState().parts : {};
  const isSame = (partName: string) =>
    parts[partName]?.source !== undefined && describeEntry(parts[partName]).target === words.join(' ');
  const name = flags.name ?? Object.keys(parts).find(isSame) ?? toPartName(basename(words[0] ?? ''));
  const given = await readSettings(words, flags);
  const entry = {
    ...(isSame(name) ? parts[name] : { include: ['queries'] }),
    ...JSON.parse(JSON.stringify(given)),
  };

  const text = await trySource(name, (await openPart(entry)).settings as SourceSettings);
  if (flags.dryRun === true) {
    const inputs = [{ kind: 'output', file: name, text } as const];
    const preview = await previewShare({
      unmask: entry.unmask,
      allowsQueries: true,
      listInputs: () => ({ inputs }),
    });
    return void showPreview({ target: command, audience: entry.with, ...noFiles, ...preview }, flags);
  }
  const isOpen = entry.with === undefined && wouldBeOpen(name);
  if (isOpen && !flags.open && !isSame(name)) await refuseOpenShare(name);
  await saveSecrets(JSON.stringify(entry));
  if (parts[name] === undefined || isSame(name)) {
    changeAudienceFile(folderOfAgent(`${name}-0`), {
      audience: given.with,
      readers: given.readers,
      allowsHosted: given.hosted,
    });
  }
  return addPart(name, {
    ...entry,
    open: (isOpen && (flags.open || entry.open)) || undefined,
    secrets: flags.env,
  });
}

async function readSettings(source: readonly string[], flags: SourceFlags) {
  const { with: audience, readers, hosted, unmask, include } = await readFolderFlags(flags);
  const { with: _, open: ____, timeout, daily, dryRun: __, yes: ___, ...serverFlags } = flags;
  const server = flags.mcp === undefined ? undefined : (await readToolShare(flags.mcp, serverFlags)).settings;
  const timeoutMs = readSpanMs('--timeout', timeout);
  return {
    source,
    server,
    cwd: process.cwd(),
    timeoutSeconds: timeoutMs && timeoutMs / 1_000,
    with: audience,
    readers,
    hosted,
    unmask,
    include,
    daily: readDailyFlag(daily),
  };
}

async function trySource(name: string, settings: SourceSettings): Promise<string> {
  const kind = await openSourceKind(name, settings, note);
  const words = fillTemplate(
    settings.source,
    { since: Date.now() - trialWindowMs, until: Date.now() },
    '100001',
  );
  try {
    return await kind.run(words, AbortSignal.timeout(sourceTimeoutMs(settings)));
  } catch (error) {
    const { message, cause } = error as Error;
    const reason = [message, cause].filter(Boolean).join(': ');
    if (error instanceof UndeclaredCodeError) {
      note(`Warning: ${reason} in service.yaml.`);
      return '';
    }
    // A program may refuse an identifier that it does not know.
    if (!takesIdentifier(settings.source) || !cause) {
      throw new AmpError('AMP-1502', `${name} was not added, because ${reason}`);
    }
    note(`Warning: with a made-up identifier, ${reason}`);
    return '';
  } finally {
    await kind.close();
  }
}
