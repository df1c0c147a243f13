/** Splits a command line into its words, without a shell. */
import { AmpError } from '../errors.ts';

/** A quoted text, an escaped quotation mark, spaces, or any other character. */
const piece = /"(?:\\"|[^"])*"|'[^']*'|\\["']|\s+|./gs;

/**
 * Quotation marks group words. A backslash escapes only a quotation mark, so that the paths of Windows stay whole.
 * @throws AmpError AMP-1502 for a quotation mark that is never closed
 */
export function splitCommand(line: string): string[] {
  const words: string[] = [];
  let word: string | undefined;

  for (const [text] of `${line} `.matchAll(piece)) {
    if (text === '"' || text === "'") {
      const what = `The command has a ${text} that is never closed.`;
      throw new AmpError('AMP-1502', what, {}, undefined, `For a literal one, write \\${text}.`);
    }
    if (text.trim() !== '') {
      word = (word ?? '') + unquote(text);
    } else if (word !== undefined) {
      words.push(word);
      word = undefined;
    }
  }
  return words;
}

function unquote(text: string): string {
  if (text.startsWith('"')) return text.slice(1, -1).replaceAll('\\"', '"');
  return text.startsWith("'") ? text.slice(1, -1) : text.at(-1)!;
}
