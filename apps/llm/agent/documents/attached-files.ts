/** Lets the document tools reach the files that are attached to a job or a task. */
import type { FileReference } from '../../../../protocol/messages.ts';
import {
  type AttachedFile,
  fileBytesMax,
  tableName,
  tooLargeReason,
} from '../../../documents/client/index.ts';
import type { ReadingInit } from './read-attachment.ts';

export const canQuery = ({ name }: FileReference, { attachmentReader }: ReadingInit) =>
  tableName.test(name) && attachmentReader?.query !== undefined;

export function toAttachedFiles(
  files: readonly FileReference[],
  fetch: (file: FileReference) => Promise<Uint8Array>,
  init: ReadingInit,
): readonly AttachedFile[] {
  return files.map((file) => ({
    name: file.name,
    async query(request) {
      if (!canQuery(file, init)) throw new Error(`This agent cannot query the attached file ${file.name}`);
      if (file.bytes > fileBytesMax) throw new Error(`${file.name} ${tooLargeReason}`);
      return init.attachmentReader!.query!(await fetch(file), request);
    },
  }));
}
