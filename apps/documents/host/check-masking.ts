/** Finds the files of a stored index that other rules have masked, so that only those are read again. */
import { credentialMask, type MaskInit, maskerVersion } from '../../masking/credentials.ts';
import { findInFile, findInGrid, findSecretCells } from '../../masking/mask-file.ts';
import type { PassageIndex } from './passage-index.ts';

/** The index's digest reveals what an earlier release has added after a downgrade. */
const describeRules = (index: PassageIndex, { unmask = [] }: MaskInit) =>
  JSON.stringify([maskerVersion, unmask, index.version()]);

export function isMaskingCurrent(index: PassageIndex, init: MaskInit): boolean {
  const [stored] = index.db.column<string>("SELECT value FROM settings WHERE name = 'masking'");
  return stored === describeRules(index, init);
}

export function recordMasking(index: PassageIndex, init: MaskInit): void {
  if (isMaskingCurrent(index, init)) return;
  index.db.run("INSERT OR REPLACE INTO settings VALUES ('masking', ?)", describeRules(index, init));
}

/** Whether the passages of a listed file show a credential, or hide a value that may be harmless. */
export async function needsMasking(index: PassageIndex, source: string, init: MaskInit): Promise<boolean> {
  for (const file of index.db.column<string>(
    'SELECT DISTINCT file FROM documents WHERE source = ?',
    source,
  )) {
    const passages = index.read(file);
    const titles = new Set(passages.map(({ title }) => title));
    const whole = [...passages.map(({ text }) => text), ...titles].join('\n');
    if (whole.includes(credentialMask) || (await findInFile(file, whole, init)).length > 0) return true;

    // Each passage of a table repeats its header.
    for (const { text } of passages) {
      const cells = text.includes(' | ') ? findInGrid(file, text, init) : findSecretCells(file, text, init);
      if (cells.length > 0) return true;
    }
  }
  return false;
}
