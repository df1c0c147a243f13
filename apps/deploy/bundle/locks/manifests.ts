/** The parts of manifests and lock files that a bundle depends on. */

import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { parseAllDocuments } from 'yaml';
import * as z from 'zod';
import { AmpError } from '../../../../protocol/errors.ts';
import { decodeSavedText } from '../../../../protocol/text/decode-text.ts';

/** Returns the text of a file of the project, if it exists. */
export type ReadText = (path: string) => string | undefined;

const table = z.record(z.string(), z.unknown()).default({}).catch({});
const texts = z.array(z.string()).default([]).catch([]);

export const packageJson = z.object({
  name: z.string().optional(),
  scripts: table,
  dependencies: table,
  optionalDependencies: table,
  peerDependencies: table,
});

export const npmLock = z.object({ packages: table });

export const pnpmLock = z.object({ importers: table });

export const pyproject = z.object({
  project: z.object({ dependencies: texts, dynamic: texts }).prefault({}),
  tool: z.object({ poetry: z.object({ dependencies: table }).prefault({}) }).prefault({}),
});

const uvRequirement = z.object({
  name: z.string(),
  extras: texts,
  specifier: z.string().default(''),
  marker: z.string().default(''),
});

const uvPackage = z.object({
  name: z.string(),
  source: z.record(z.string(), z.string()).default({}).catch({}),
  metadata: z.object({ 'requires-dist': z.array(uvRequirement.loose()).default([]) }).optional(),
  dependencies: z.array(z.unknown()).default([]),
});

export type UvPackage = z.infer<typeof uvPackage>;

export const uvLock = z.object({ package: z.array(uvPackage).default([]) });

/** The folder of a package that uv builds from the project's own files. */
export const folderOf = ({ source }: UvPackage) => source.editable ?? source.virtual ?? source.directory;

export function readFrom(folder: string): ReadText {
  return (path) => {
    const file = join(folder, path);
    return statSync(file, { throwIfNoEntry: false })?.isFile()
      ? decodeSavedText(readFileSync(file))
      : undefined;
  };
}

/** A missing file counts as an empty one. @throws AmpError AMP-1502 */
export function readManifest<Fields>(read: ReadText, path: string, schema: z.ZodType<Fields>): Fields {
  const text = read(path)?.replace(/^\uFEFF/, '');
  try {
    if (text === undefined) return schema.parse({});
    if (path.endsWith('.json')) return schema.parse(JSON.parse(text));
    if (path.endsWith('.yaml')) return schema.parse(parseAllDocuments(text).at(-1)?.toJS() ?? {});
    return schema.parse(parseToml(text, { integersAsBigInt: 'asNeeded' }));
  } catch (cause) {
    throw new AmpError('AMP-1502', `${path} is not valid.`, {}, cause);
  }
}
