/** A shared folder as a part of the service. Its agent has the same key and index as under `ampmesh share`. */

import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { audienceListSchema } from '../../../apps/documents/host/audience-file.ts';
import { checkConverters } from '../../../apps/documents/host/extract/run-tool.ts';
import { folderOfAgent } from '../../../apps/host/agent-home.ts';
import { toMaskInit } from '../../../apps/masking/masker/fields.ts';
import { inclusions } from '../../../apps/sources/folder/inclusions.ts';
import {
  compileLogFormat,
  logFormatAdvice,
} from '../../../apps/sources/kinds/log/requests/compile-format.ts';
import { compileTimeFormat, timeFormatAdvice } from '../../../apps/sources/kinds/log/time-formats.ts';
import { isTimeZone } from '../../../apps/sources/kinds/log/time-zones.ts';
import { limits } from '../../../protocol/limits.ts';
import { partRuleFields } from '../../../protocol/privacy/index.ts';
import { encodingAdvice, isEncoding } from '../../../protocol/text/index.ts';
import type { PartKind } from '../part-kind.ts';
import { isFromProfile } from '../profile/applied-profiles.ts';
import { resolveStatePath } from '../service-file.ts';

const schema = z
  .strictObject({
    folder: z.string().min(1),
    /** `folder` is the path of one file. */
    isFile: z.boolean().optional(),
    /** Replaces the state file's `owner` in this folder's name. */
    owner: z
      .string()
      .regex(/^[^/\p{C}]{1,32}$/u)
      .optional(),
    share: z.enum(['passages', 'files']).optional(),
    with: audienceListSchema.optional(),
    readers: audienceListSchema.optional(),
    daily: partRuleFields.daily,
    hosted: z.boolean().optional(),
    exclude: z.array(z.string().min(1)).optional(),
    include: z.array(z.enum(inclusions)).optional(),
    unmask: z.array(z.string().min(1)).optional(),
    mask: z.array(z.string().min(1)).optional(),
    tables: z.array(z.string().min(1)).optional(),
    zone: z.string().refine(isTimeZone, 'It must be a zone such as UTC or Europe/Berlin').optional(),
    encoding: z.string().refine(isEncoding, encodingAdvice).optional(),
    timeFormats: z.array(z.string().refine(compileTimeFormat, timeFormatAdvice)).optional(),
    logFormats: z.array(z.string().refine(compileLogFormat, logFormatAdvice)).optional(),
    accept: z.array(z.string().min(1)).optional(),
    keepLogDays: z.int().min(1).max(36_500).optional(),
    summary: z.enum(['words', 'vectors', 'none']).optional(),
    converters: z.record(z.string(), z.string()).optional(),
    embeddings: z.strictObject({ url: z.url({ protocol: /^https?$/ }), model: z.string() }).optional(),
  })
  .refine((entry) => entry.with !== undefined || (entry.readers === undefined && entry.hosted !== false), {
    error: 'Only a private folder can limit its LLMs. Name its audience with `with`',
  });

export type FolderSettings = z.infer<typeof schema>;

export const folderNameInMesh = (owner: string, name: string) =>
  `${owner}/${name}`.slice(0, limits.nameLengthMax).toWellFormed();

export const folderPart: PartKind<FolderSettings> = {
  schema,
  check: ({ converters = {} }) => void checkConverters(Object.entries(converters)),
  async run({ owner, folder, share = 'passages', converters = {}, ...settings }, context) {
    const { createShareKind } = await import('../../../apps/launch/folder/share-kind.ts');
    const kind = createShareKind(context.name, {
      ...settings,
      ...toMaskInit(settings),
      folder: resolveStatePath(folder),
      share,
      isFromProfile: isFromProfile(context.name),
      converters: checkConverters(Object.entries(converters)),
    });
    await context.runAgents(kind, { meshName: folderNameInMesh(owner ?? context.owner, context.name) });
  },
  /** The index holds the folder's text. The key, the audience and the access log stay. */
  cleanUp(name) {
    const folder = folderOfAgent(`${name}-0`);
    for (const file of globSync('documents-*.db*', { cwd: folder })) rmSync(join(folder, file));
    rmSync(join(folder, 'consent.json'), { force: true });
    rmSync(join(folder, 'query-cache'), { recursive: true, force: true });
  },
};
