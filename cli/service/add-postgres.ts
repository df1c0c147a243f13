/** `ampmesh add postgres://…`. */

import { hash } from 'node:crypto';
import { userInfo } from 'node:os';
import { resolve } from 'node:path';
import { changeAudienceFile } from '../../apps/documents/host/audience-file.ts';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { toMaskInit } from '../../apps/masking/masker/fields.ts';
import { databaseNameOf, openPostgresShare } from '../../apps/sources/kinds/postgres/postgres-share.ts';
import { describeNarrowing, readCatalogue } from '../../apps/sources/kinds/postgres/read-catalogue.ts';
import type { Server } from '../../apps/sources/kinds/postgres/session.ts';
import { previewShare } from '../../apps/sources/serve/preview-share.ts';
import { reasonOf } from '../../client/internal.ts';
import { AmpError } from '../../protocol/errors.ts';
import { addPart, type PartStatus, toPartName } from '../../server/service/index.ts';
import { readLeftLimits } from '../../server/service/left-limits.ts';
import { extendMasks } from '../../server/service/manage-parts.ts';
import { refuseOpenShare, wouldBeOpen } from '../../server/service/open-shares.ts';
import { openPart } from '../../server/service/part-kinds.ts';
import { readPassword } from '../../server/service/parts/postgres-part.ts';
import { previewAdded, recordAdded } from '../../server/service/record-consent.ts';
import { hasService } from '../../server/service/service-client.ts';
import { readServiceState, readServiceVariables } from '../../server/service/service-file.ts';
import { readDailyFlag } from '../access/rule-flags.ts';
import { type FolderFlags, readFolderFlags } from '../flags/folder-flags.ts';
import { note } from '../terminal/screen.ts';
import { listGiven, refuseFlag } from './add-server.ts';
import {
  askForChoices,
  checkChoices,
  mayAsk,
  noFiles,
  type ReviewFlags,
  readNames,
  shortFormMs,
  showPreview,
} from './review-share.ts';
import { saveVariables } from './save-variables.ts';

type PostgresFlags = FolderFlags &
  ReviewFlags & {
    readonly key?: string;
    readonly daily?: string;
  };

const ownFlags = [
  'tables',
  'key',
  'name',
  'with',
  'open',
  'readers',
  'hosted',
  'unmask',
  'mask',
  'dryRun',
  'yes',
  'include',
  'daily',
  'force',
  'json',
];
const trialMs = 15_000;

/** Connects once, so that a mistake is reported at once. Adding it again keeps the options that are not given. */
export async function addPostgres(
  target: string,
  flags: PostgresFlags,
  addAgain: (chosen: ReviewFlags) => Promise<void>,
): Promise<PartStatus | undefined> {
  refuseFlag(
    listGiven(flags).find((flag) => !ownFlags.includes(flag)),
    'a database',
  );
  const { url, password: typed } = splitPassword(target);
  const parts = hasService() ? readServiceState().parts : {};
  const name =
    flags.name ??
    Object.keys(parts).find((key) => parts[key]!.postgres === url) ??
    toPartName(databaseNameOf(url));
  const earlier = parts[name]?.postgres === url ? parts[name] : undefined;

  const ownVariable = `POSTGRES_PASSWORD_${hash('sha256', url).slice(0, 8).toUpperCase()}`;
  if (typed) process.env[ownVariable] = typed;
  const key = flags.key?.replace(/(?<=^file:).*/, (path) => resolve(path));
  const place = key ?? (typed ? `env:${ownVariable}` : (earlier?.password as string | undefined));
  const variable = /^env:(\w+)$/.exec(place ?? '')?.[1];
  const saved = variable && readServiceVariables()[variable];
  if (saved) process.env[variable] ??= saved;

  const server = { url, password: await readPassword(place) };
  const wanted =
    flags.tables?.split(',').map((table) => table.trim()) ?? (earlier?.tables as string[] | undefined);
  const isAsked = mayAsk(flags) && (earlier ?? flags.with ?? flags.open) === undefined;
  const tables = await chooseTables(server, wanted ?? (isAsked || flags.dryRun ? ['all'] : []));
  const { with: audience, readers, hosted, unmask, include } = await readFolderFlags(flags);
  const given = {
    password: place,
    tables,
    with: audience,
    readers,
    hosted,
    unmask,
    include,
    mask: extendMasks((earlier ?? readLeftLimits(name, url)).mask, readNames(flags.mask)),
    daily: readDailyFlag(flags.daily),
  };
  const entry = {
    ...(earlier ?? { postgres: url, include: ['queries'] }),
    ...JSON.parse(JSON.stringify(given)),
  };
  await openPart(entry);

  const share = openPostgresShare(
    { server, tables, mask: entry.mask, ...toMaskInit(entry), allowsQueries: true },
    () => undefined,
  );
  if (flags.mask !== undefined) checkChoices(await previewShare(share, 0), { mask: flags.mask });
  if (flags.dryRun === true) {
    return void showPreview(
      {
        target: url,
        audience: entry.with,
        ...noFiles,
        ...(await previewShare(share)),
        ...(await previewAdded(name, entry, earlier === undefined)),
      },
      flags,
    );
  }
  if (isAsked) {
    const chosen = await askForChoices(await previewShare(share, shortFormMs), flags, true);
    return void (await addAgain({ ...chosen, tables: chosen.tables ?? 'all' }));
  }

  const isOpen = entry.with === undefined && wouldBeOpen(name);
  if (isOpen && !flags.open && earlier === undefined) await refuseOpenShare(name);
  if (variable !== undefined) await saveVariables([variable]);
  if (parts[name] === earlier) {
    const hasAllTables = flags.tables === undefined ? undefined : flags.tables === 'all';
    await recordAdded(name, entry, { isNew: earlier === undefined, hasAllTables });
    changeAudienceFile(folderOfAgent(`${name}-0`), { audience, readers, allowsHosted: hosted });
  }
  const added = await addPart(name, {
    ...entry,
    open: (isOpen && (flags.open || entry.open)) || undefined,
    secrets: undefined,
  });
  note(`Shared tables: ${tables.join(', ')}.`);
  return added;
}

/** The readers get no environment, so the URL must name the user. */
function splitPassword(target: string): Server {
  const url = URL.parse(target);
  if (url === null || /%(?![\da-f]{2})/i.test(target) || url.hash !== '') {
    throw new AmpError(
      'AMP-1502',
      'Write the database as postgres://USER@HOST:PORT/NAME, and put its password into PGPASSWORD.',
    );
  }

  const { PGPASSWORD, PGUSER = userInfo().username, PGHOST, PGPORT, PGSSLMODE } = process.env;
  const password = decodeURIComponent(url.password) || url.searchParams.get('password') || PGPASSWORD;
  url.password = '';
  url.searchParams.delete('password');
  const defaults = {
    user: !url.username && PGUSER,
    host: !url.host && PGHOST,
    port: !url.port && PGPORT,
    sslmode: PGSSLMODE,
  };
  for (const [field, value] of Object.entries(defaults)) {
    if (value && !url.searchParams.has(field)) url.searchParams.set(field, value);
  }
  return { url: url.href, password };
}

/** `all` means the tables that exist now, so that a later table is not shared unasked. */
async function chooseTables(server: Server, wanted: readonly string[]): Promise<readonly string[]> {
  const relations = await readCatalogue(server, Date.now() + trialMs).catch((error: Error) => {
    const todo = 'Check the URL with psql. Give a password in PGPASSWORD, or with --key.';
    throw new AmpError(
      'AMP-1502',
      `${server.url} was not added: ${reasonOf(error.cause ?? error)}`,
      {},
      undefined,
      todo,
    );
  });
  const names = relations.map(({ name }) => name);
  const chosen = wanted.join() === 'all' ? names : wanted.map((name) => name.replace(/^public\./, ''));
  const unknown = chosen.filter((name) => !names.includes(name));
  for (const relation of relations.filter(({ name }) => chosen.includes(name))) {
    for (const text of describeNarrowing({ ...relation, standby: null })) note(`${relation.name}: ${text}`);
  }
  if (chosen.length > 0 && unknown.length === 0) return chosen;

  const problem =
    unknown.length > 0
      ? `It has no readable table ${unknown.join(', ')}.`
      : 'Choose tables or views with --tables NAMES, or --tables all.';
  throw new AmpError('AMP-1502', `${problem} Its user may read: ${names.join(', ') || 'nothing'}.`);
}
