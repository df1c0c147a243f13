/** A log file, which is read in place. */
import type { FileInput, SourceKind } from '../../source.ts';
import { openText } from './open-text.ts';

export const logKind: SourceKind<FileInput<'log'>> = {
  lines: { kind: 'log', open: ({ path }) => openText(path) },
};
