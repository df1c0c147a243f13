/** Owners of folders on the nodes of a test mesh. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { findOwners } from '../../../apps/documents/client/index.ts';
import { type Knowledge, serveFolder } from '../../../apps/sources/folder/serve-folder.ts';
import { type Agent, createMemoryStore } from '../../../client.ts';
import { until } from '../../harness/nodes.ts';

export function writeFiles(folder: string, files: Readonly<Record<string, string | Buffer>>): string {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  return folder;
}

export async function startOwner(
  agent: Agent,
  home: string,
  knowledge: Partial<Knowledge> & { folder: string },
  store = createMemoryStore(),
) {
  mkdirSync(home, { recursive: true });
  const warnings: string[] = [];
  const read: number[] = [];
  const served = serveFolder(
    {
      agent,
      store,
      folder: home,
      note: () => undefined,
      warn: (line) => warnings.push(line),
      progress: (_task, _done, total) => read.push(total),
    },
    { share: 'passages', ...knowledge },
  );
  await served.ready;
  return { ...served, agent, warnings, read, store, folder: knowledge.folder };
}

/** Waits until `asker` ranks `owner` first for the text. */
export const untilRankedFirst = (asker: Agent, text: string, owner: Agent) =>
  until(async () => {
    const [first] = await findOwners(asker, text);
    return first?.agent === owner.did && first.similarity > 0.28;
  });
