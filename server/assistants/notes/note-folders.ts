/** This machine's notes on disk. The service shares one of the folders, like any other. */
import { existsSync, globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { ScoredExcerpt } from '../../../apps/documents/client/index.ts';
import { readText } from '../../../apps/documents/host/extract/read-text.ts';
import { describePassages } from '../../../apps/documents/host/extract/split-passages.ts';
import { PassageIndex } from '../../../apps/documents/host/passage-index.ts';
import { searchPassages } from '../../../apps/documents/host/search/search-passages.ts';
import { folderOfAgent } from '../../../apps/host/agent-home.ts';
import { readAudienceFile } from '../../../apps/masking/stored-rule.ts';
import { homeFolder } from '../../../node/local/home-folder.ts';
import type { Label } from '../../../protocol/privacy/index.ts';

/** `published` lessons are only in the graph. `withheld` ones are outdated or disputed. */
export const shelves = ['private', 'shared', 'published', 'withheld'] as const;
export type Shelf = (typeof shelves)[number];

/** The name of the service's part that shares the notes. */
export const notesPart = 'assistant-notes';
export const noteBytesMax = 256 * 1024;

export const notesFolder = (...inside: readonly string[]) => homeFolder('assistant-notes-1', ...inside);
export const lessonFile = (shelf: Shelf, id: string) => notesFolder(shelf, `lesson-${id}.md`);
export const isLessonFile = (file: string) => /(^|[/\\])lesson-\w+\.md$/.test(file);

/** The rule applies to all assistants of this machine, and outlasts their installation. */
export const readNotesRule = () => readAudienceFile(folderOfAgent(`${notesPart}-0`))?.rule ?? {};
export const readNotesAudience = () => readNotesRule().audience;

export const labelFile = (id: string) => notesFolder('labels', `${id}.json`);

/** The private sources that this machine's assistant had read when it wrote the lesson. */
export function readLessonLabel(id: string): Label {
  return existsSync(labelFile(id)) ? JSON.parse(readFileSync(labelFile(id), 'utf8')) : [];
}

/** Searches by words, so that the owner's notes are found without a service and whatever their audience is. */
export function openLocalNotes(): (query: string, limit: number) => Promise<readonly ScoredExcerpt[]> {
  const index = new PassageIndex(':memory:');

  return (query, limit) => {
    const stamps = new Map(index.stamps());
    for (const file of globSync('{private,shared,published}/**/*.md', { cwd: notesFolder() })) {
      const info = statSync(join(notesFolder(), file), { throwIfNoEntry: false });
      if (info?.isFile() !== true || info.size > noteBytesMax) continue;

      const stamp = `${info.mtimeMs} ${info.size}`;
      if (stamps.get(file) !== stamp) {
        const text = readFileSync(notesFolder(file), 'utf8');
        const passages = isLessonFile(file) ? [{ text }] : describePassages(readText(text, true));
        const excerpts = passages.map((passage) => ({ file, ...passage }));
        index.put(file, stamp, { excerpts, unread: [] }, { modifiedAtMs: info.mtimeMs });
      }
      stamps.delete(file);
    }

    for (const file of stamps.keys()) index.remove(file);
    return searchPassages(index, query, { limit });
  };
}
