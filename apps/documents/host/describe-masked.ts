/** Tells an owner what a share has masked, and how to share it after all. */
import { credentialMask } from '../../masking/credentials.ts';
import { listSome } from './extract/extracted.ts';

const namedFilesMax = 3;
const namedFieldsMax = 20;
/** Captures the name of a field whose value was masked, as in `password=[credential]`. */
const maskedField = /(?<![\w.-])([\w.-]{1,80})[\\"']{0,2} ?[=:] ?[\\"']{0,2}\[credential\](?!@)/g;

/** Records have no index, so their owner learns of each masked field from the first reply that has it. */
export function watchMasked(warn: (line: string) => void, onNewFile?: () => void) {
  const masked = new Map<string, ReadonlySet<string>>();

  function inspect(file: string, text: string): void {
    if (!text.includes(credentialMask)) return;
    const before = masked.get(file);
    const fields = new Set([...(before ?? []), ...[...text.matchAll(maskedField)].map((match) => match[1]!)]);
    if (before !== undefined && before.size >= Math.min(fields.size, namedFieldsMax)) return;

    masked.set(file, fields);
    warn(`${file} ${describeMasked([...fields])}.`);
    if (before === undefined) onNewFile?.();
  }

  return { inspect, listFiles: () => [...masked.keys()] };
}

/** Completes a sentence that starts with the file's name. */
export function describeMasked(fields: readonly string[]): string {
  const masked = 'has credentials, which are masked';
  return fields.length === 0
    ? masked
    : `${masked}: ${listSome(fields)}. --unmask FIELD shares a harmless field`;
}

/** For `ampmesh status`. */
export function summariseMasked(files: readonly string[]): readonly string[] {
  const names = [...new Set(files)].sort();
  const more = names.splice(namedFilesMax).length;
  return names.length === 0
    ? []
    : [`credentials masked in ${names.join(', ')}${more > 0 ? ` and ${more} more` : ''}`];
}
