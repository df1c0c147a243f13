import { Option } from 'commander';
import { AmpError } from '../../protocol/errors.ts';

export const createEncodingOption = () =>
  new Option(
    '--encoding <name>',
    'the encoding of text and CSV files that are not in Unicode, such as windows-1252 (default: a guess for each file)',
  );

/** @throws AmpError AMP-1502 for an unknown name */
export async function readEncodingFlag(name: string | undefined): Promise<string | undefined> {
  if (name === undefined) return undefined;

  const { encodingAdvice, isEncoding } = await import('../../protocol/text/decode-text.ts');
  if (!isEncoding(name)) {
    throw new AmpError('AMP-1502', `--encoding does not know "${name}". ${encodingAdvice}.`);
  }
  return name;
}
