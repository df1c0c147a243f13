/** The programs of `docs/write-agents.md`, `docs/state.md` and `docs/durable.md`, each of which starts with its file name. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fromRoot } from '../integrations/integration-mesh.ts';

/** Writes the programs in this language into `folder`, and returns their names. */
export function writeGuideFiles(language: 'ts' | 'python', folder: string): readonly string[] {
  const page = ['write-agents', 'state', 'durable']
    .map((name) => readFileSync(fromRoot(`docs/${name}.md`), 'utf8'))
    .join('');
  return [...page.matchAll(new RegExp(`^\`\`\`${language}\\n(\\S+ (\\S+)\\n[^]*?)^\`\`\`$`, 'gm'))].map(
    ([, text, name]) => {
      writeFileSync(join(folder, name!), text!);
      return name!;
    },
  );
}
