/** The user's answer cache: owner-only files in `$AMPMESH_HOME/answers`, deleted after 30 days. */

import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { AnswerStore } from '../../client.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';

export const answersKeptMs = 30 * 24 * 3_600_000;

export function openAnswerFiles(): AnswerStore {
  const folder = homeFolder('answers');
  const fileOf = (bucket: string, key: string) => join(folder, `${bucket}-${encodeURIComponent(key)}.json`);
  return {
    load: (bucket, key) =>
      existsSync(fileOf(bucket, key)) ? readFileSync(fileOf(bucket, key), 'utf8') : undefined,
    save(bucket, key, value) {
      if (value === null) return rmSync(fileOf(bucket, key), { force: true });
      writePrivateFile(fileOf(bucket, key), value);
      for (const file of readdirSync(folder).map((name) => join(folder, name))) {
        const found = statSync(file, { throwIfNoEntry: false });
        if (found?.isFile() === true && found.mtimeMs < Date.now() - answersKeptMs) {
          rmSync(file, { force: true });
        }
      }
    },
  };
}

/** The values of one bucket that have not expired. */
export function listAnswerFiles(bucket: string): readonly string[] {
  const folder = homeFolder('answers');
  return (existsSync(folder) ? readdirSync(folder) : [])
    .filter((name) => name.startsWith(`${bucket}-`))
    .map((name) => join(folder, name))
    .filter((file) => (statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0) >= Date.now() - answersKeptMs)
    .map((file) => readFileSync(file, 'utf8'));
}
