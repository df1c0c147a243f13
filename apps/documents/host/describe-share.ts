/** Describes the content of a shared folder for the owner's log. */

import { countOf } from '../../../protocol/formatting/count-of.ts';
import { listSome } from './extract/extracted.ts';

/** `files` have passages in the index. `unread` are the files with a problem, and may include some of `files`. */
export function describeShare(
  passageCount: number,
  files: readonly string[],
  unread: readonly { readonly file: string }[],
): string {
  const incomplete = new Set(unread.map(({ file }) => file));
  const partialCount = files.filter((file) => incomplete.has(file)).length;
  const skippedCount = incomplete.size - partialCount;
  return [
    `${countOf(passageCount, 'passage')} from ${countOf(files.length, 'file')}`,
    partialCount > 0 ? `, of which ${partialCount} could be read only in part` : '',
    skippedCount > 0 ? `; ${countOf(skippedCount, 'other file')} could not be read` : '',
  ].join('');
}

/** Names the files whose encoding is an uncertain guess. */
export function describeGuesses(notices: readonly { readonly file: string }[]): string[] {
  const files = notices.flatMap((notice) => ('hasGuessedEncoding' in notice ? notice.file : []));
  return files.length === 0 ? [] : [`uncertain encoding (see --encoding): ${listSome(files)}`];
}
