/**
 * The notes of a job's searches and of its answer. Stored jobs of 0.8.0 and earlier have only their sentences.
 * This file is the one place that recognises such a sentence.
 */
import type { Note, TeamBrief } from './brief.ts';
import type { TeamOutcome } from './messages.ts';

export const notFound = 'Nothing relevant was found in the shared documents.';
/** The reason of the gap that an LLM's reply leaves if it rests on no source. */
export const unsourcedReason = 'this one cites or matches none of them';

const releasedForms = [
  ['unsearched', /^(.{1,64}?) was not searched: (.*?)\.?$/],
  ['unread', /^(.{1,64}?) could not read \d+ of its/],
  ['indexing', /^(.{1,64}?) is still indexing: /],
] as const;

export const textOfNote = (note: Note) => (typeof note === 'string' ? note : note.text);

export function writeFirstSearch(
  notes: readonly Note[],
  isUnmatched = false,
): Pick<TeamBrief, 'search' | 'searchNotes'> {
  const searchNotes = [...notes.map(textOfNote), ...(isUnmatched ? [notFound] : [])];
  return searchNotes.length === 0 ? {} : { searchNotes, search: { notes: [...notes], isUnmatched } };
}

export function readFirstSearch({
  search,
  searchNotes = [],
  passages = [],
}: TeamBrief): NonNullable<TeamBrief['search']> {
  if (search !== undefined) return search;

  const ofFiles = passages.flatMap(({ notices = [] }) => notices);
  const notes = searchNotes
    .filter((text) => text !== notFound)
    .map((text): Note => (ofFiles.includes(text) ? { kind: 'file', text } : readReleasedNote(text)));
  return { notes, isUnmatched: searchNotes.includes(notFound) };
}

export function readAnswerNotes({ typedNotes, notes = [] }: Partial<TeamOutcome> = {}): readonly Note[] {
  return typedNotes ?? notes.map(readReleasedNote);
}

export function readIsUnsourced({ isUnsourced, missing = [] }: Partial<TeamOutcome> = {}): boolean {
  return isUnsourced ?? missing[0]?.reason === unsourcedReason;
}

function readReleasedNote(text: string): Note {
  for (const [kind, form] of releasedForms) {
    const [, owner, reason] = form.exec(text) ?? [];
    if (owner !== undefined) return { kind, text, owner, reason };
  }
  return text;
}
