/** Reads the folders that a project's agent files share. Their rules apply even if the agents have never run here. */
import { readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import * as z from 'zod';
import { decodeSavedText } from '../../../protocol/text/index.ts';
import type { DeclaredShare } from '../../masking/exit.ts';

/** A larger YAML file is data. */
const agentFileBytesMax = 4 * 2 ** 20;

const words = z.preprocess((given) => [given].flat(), z.array(z.coerce.string())).optional();
/** Lenient, so that a mistake elsewhere in the file does not open its folder. */
const sharingFile = z.object({
  knowledge: z.preprocess(
    (given) => (typeof given === 'string' ? { folder: given } : given),
    z.object({ folder: z.string(), with: words, exclude: words }),
  ),
});

/** Each share has the path of its agent file as its name. */
export function readDeclaredShares(root: string, paths: readonly string[]): readonly DeclaredShare[] {
  return paths
    .filter((path) => /\.ya?ml$/i.test(path))
    .flatMap((name) => {
      const file = join(root, name);
      const info = statSync(file, { throwIfNoEntry: false });
      if (!info?.isFile() || info.size > agentFileBytesMax) return [];

      const { data } = sharingFile.safeParse(readFields(file));
      if (data === undefined) return [];

      const { folder, with: audience, exclude } = data.knowledge;
      return { name, folder: resolve(dirname(file), folder), audience, exclude };
    });
}

function readFields(file: string): unknown {
  try {
    const text = decodeSavedText(readFileSync(file));
    return text.includes('knowledge') ? parseDocument(text, { merge: true, logLevel: 'silent' }).toJS() : {};
  } catch {
    // No agent can run from this file.
    return {};
  }
}
