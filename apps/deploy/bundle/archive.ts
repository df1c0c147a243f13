/**
 * The format of a bundle: gzip of one line of JSON, which lists the files, and of their contents. It cannot express a link,
 * a device, an owner or a time, so equal files give an equal bundle.
 */
import { hash } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { gunzip, gzipSync } from 'node:zlib';
import * as z from 'zod';
import { AmpError } from '../../../protocol/errors.ts';

/** A bundle is held in memory, so it has code, not data sets or models. */
export const bundleLimits = {
  filesMax: 10_000,
  bytesMax: 128 * 2 ** 20,
  /** This limit also covers the list of files, and the bytes that gzip adds to data that it cannot compress. */
  packedBytesMax: 136 * 2 ** 20,
} as const;

export interface BundleFile {
  /** Relative to the project, with `/` between its parts. */
  readonly path: string;
  readonly content: Uint8Array;
  readonly isExecutable: boolean;
}

const listSchema = z
  .array(z.strictObject({ path: z.string(), bytes: z.int().min(0), isExecutable: z.boolean() }))
  .max(bundleLimits.filesMax);

/** Whether a path stays inside its folder on every system. Windows ignores dots and spaces at the end of a name. */
export function isSafePath(path: string): boolean {
  return (
    path.length <= 512 &&
    path.split('/').every((part) => /^[^\\:\p{Cc}\p{Cs}]*[^\\:\p{Cc}\p{Cs}. ]$/u.test(part))
  );
}

export function packBundle(files: readonly BundleFile[]): Uint8Array {
  const list = files.map(({ path, content, isExecutable }) => ({
    path,
    bytes: content.length,
    isExecutable,
  }));
  return gzipSync(
    Buffer.concat([Buffer.from(`${JSON.stringify(list)}\n`), ...files.map(({ content }) => content)]),
  );
}

/** Writes the files into `folder`, which must not exist. It checks everything first. @throws AmpError AMP-2801 */
export async function unpackBundle(packed: Uint8Array, sha256: string, folder: string): Promise<void> {
  const refuse = (why: string, cause?: unknown): never => {
    throw new AmpError('AMP-2801', `The bundle is refused: ${why}.`, { sha256 }, cause);
  };
  if (hash('sha256', packed) !== sha256) refuse('it is not the one that the deployer has signed');
  const whole = await promisify(gunzip)(packed, { maxOutputLength: bundleLimits.packedBytesMax }).catch(
    (cause) => refuse('it is damaged or too large', cause),
  );
  let at = whole.indexOf('\n') + 1;
  const list = await Promise.resolve()
    .then(() => listSchema.parse(JSON.parse(whole.toString('utf8', 0, at))))
    .catch((cause) => refuse('its list of files is invalid', cause));
  const unsafe = list.find(({ path }) => !isSafePath(path));
  if (unsafe !== undefined) refuse(`it has the path ${JSON.stringify(unsafe.path.slice(0, 100))}`);
  if (list.reduce((sum, { bytes }) => sum + bytes, at) !== whole.length) refuse('its sizes are wrong');
  await mkdir(dirname(folder), { recursive: true, mode: 0o700 });
  await mkdir(folder);
  for (const { path, bytes, isExecutable } of list) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    const mode = isExecutable ? 0o755 : 0o644;
    await writeFile(join(folder, path), whole.subarray(at, at + bytes), { flag: 'wx', mode });
    at += bytes;
  }
}
