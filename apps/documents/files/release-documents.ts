/** The exit for attached files. It also scans the text of PDF and Office files, which is compressed. */
import { statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { type Release, type ReleaseInit, releaseFiles } from '../../masking/release-files.ts';
import type { Withholding } from '../../masking/withheld.ts';
import { fileBytesMax } from '../client/attachment-reader.ts';

const packedName = /\.(?:pdf|doc[xm]|xls[xmb]|ppt[xm]|od[tsp]|epub)$/i;

/** Like `releaseFiles` for the whole mesh. */
export function releaseDocuments(paths: readonly string[], init: ReleaseInit): Promise<Release> {
  return releaseFiles(paths, 'mesh', { ...init, checkPacked });
}

async function checkPacked(path: string): Promise<Withholding | undefined> {
  if (!packedName.test(path)) return undefined;
  const { extractDocument } = await import('../host/extract/extract-document.ts');
  if (statSync(path).size > fileBytesMax) {
    return { rule: 'unchecked', reason: 'is too large to be checked for credentials' };
  }

  const { unread } = await extractDocument(basename(path), await readFile(path), { masksCredentials: true });
  return unread.some((notice) => 'hasCredentials' in notice)
    ? { rule: 'credential', reason: 'contains a credential' }
    : undefined;
}
