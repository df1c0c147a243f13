/** The programs of `docs/write-agents.md` and `docs/durable.md`, each of which starts with its file name. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readGuide } from '../../cli/guides.ts';

/** Writes the programs in this language into `folder`, and returns their names. */
export function writeGuideFiles(language: 'ts' | 'python', folder: string): readonly string[] {
  const page = readGuide('write-agents') + readGuide('durable');
  return [...page.matchAll(new RegExp(`^\`\`\`${language}\\n(\\S+ (\\S+)\\n[^]*?)^\`\`\`$`, 'gm'))].map(
    ([, text, name]) => {
      writeFileSync(join(folder, name!), text!);
      return name!;
    },
  );
}
