/** What the owner of a share has agreed to. It is a file of its own, apart from `service.yaml`. */
import { existsSync, globSync, mkdirSync, readFileSync, utimesSync } from 'node:fs';
import { basename, join } from 'node:path';
import * as z from 'zod';
import { writePrivateFile } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { readStamp } from '../kinds/read-file.ts';
import { formatLevels } from './formats.ts';

const names = z.array(z.string()).readonly();
const tableSchema = z.object({
  name: z.string(),
  columns: names,
  /** A hash of whatever else decides its content, such as the SQL of a view. */
  definition: z.string().optional(),
});
const consentSchema = z.object({
  /** One of `formatLevels`. */
  formats: z.int(),
  /** The owner has asked for all tables of a server, so their list is no choice. */
  hasAllTables: z.boolean().optional(),
  /** The choices under which `seen` was recorded. */
  choices: z.object({ mask: names.optional(), tables: names.optional() }).optional(),
  seen: z.array(z.object({ file: z.string(), tables: z.array(tableSchema).readonly() })).optional(),
});

export type Consent = z.infer<typeof consentSchema>;
export type Choices = NonNullable<Consent['choices']>;
export type SeenTable = z.infer<typeof tableSchema>;
export type ConsentFile = ReturnType<typeof openConsentFile>;

export function openConsentFile(agentFolder: string) {
  const path = join(agentFolder, 'consent.json');
  const name = basename(agentFolder).replace(/-\d+$/, '');
  const command = `ampmesh access consent "${name}"`;
  let known: { readonly stamp: string; readonly consent: Consent } | undefined;

  /** @throws AmpError AMP-1301 if the file is damaged, so that the share serves nothing */
  function read(): Consent {
    const stamp = readStamp(path);
    if (known?.stamp === stamp) return known.consent;
    if (!existsSync(path)) return { formats: formatLevels.first };

    try {
      known = { stamp, consent: consentSchema.parse(JSON.parse(readFileSync(path, 'utf8'))) };
      return known.consent;
    } catch (error) {
      throw new AmpError(
        'AMP-1301',
        `Its record of consent is damaged. Its owner can run: ${command}`,
        {},
        error,
      );
    }
  }

  function write(consent: Consent): void {
    mkdirSync(agentFolder, { recursive: true, mode: 0o700 });
    writePrivateFile(path, JSON.stringify(consent));
    // A running share watches the agents' folders.
    utimesSync(agentFolder, new Date(), new Date());
  }

  return {
    /** Shares everything that waits. */
    command,
    read,
    write,
    /** Call it before a folder's index is opened. A share that has an index and no consent is of an earlier release. */
    create(earlierFormats: number): void {
      if (existsSync(path)) return;
      const isUpgraded = globSync('documents-*.db', { cwd: agentFolder }).length > 0;
      write({ formats: isUpgraded ? earlierFormats : formatLevels.current });
    },
  };
}
