/** Notes, settings and source code, line by line. Their passages are searched in the folder's index. */
import { decodeText } from '../../../../protocol/text/index.ts';
import { fileBytesMax } from '../../../documents/client/attachment-reader.ts';
import { isPlainText } from '../../../documents/host/extract/is-plain-text.ts';
import { isTranscript } from '../../../documents/host/extract/read-transcript.ts';
import type { FileInput, SourceKind } from '../../source.ts';
import { wrapText } from '../log/open-text.ts';
import { readStart, readWhole } from '../read-file.ts';

const headBytes = 1_024;

export const textKind: SourceKind<FileInput<'text'>> = {
  lines: {
    kind: 'text',
    open({ file, path, encoding }) {
      if (!isPlainText(file, readStart(path, headBytes))) return undefined;
      const text = decodeText(readWhole(path, fileBytesMax), encoding)?.text;
      if (text === undefined || isTranscript(text)) return undefined;
      return wrapText(text.includes('\n') ? text : text.replaceAll('\r', '\n'));
    },
  },
};
