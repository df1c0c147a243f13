/** SQL can reshape a value, and a table's notes quote cells. So a table is masked before its layout is read. */
import { findCredentials, type MaskInit, maskEach } from '../../../masking/credentials.ts';
import { maskFile, maskSheet } from '../../../masking/mask-file.ts';
import { decodeUnpadded } from '../../files/table/decode.ts';
import { chooseTable, type OpenTable, openTable, readSheets } from './open-table.ts';

/** As `openTable`. */
export async function openMaskedTable(
  name: string,
  bytes: Buffer,
  wanted: string | undefined,
  init: MaskInit,
): Promise<OpenTable> {
  const text = /\.[ct]sv$/i.test(name) ? decodeUnpadded(bytes)?.text : undefined;
  if (text !== undefined) return openTable(name, Buffer.from(await maskFile(name, text, init)), wanted);

  const sheets = readSheets(bytes).map(async (sheet) => {
    const comments = [...(sheet.comments ?? [])];
    const masked = await maskEach(
      comments.map(([, comment]) => comment),
      (joined) => findCredentials(joined, init),
    );
    return {
      ...sheet,
      records: await maskSheet(name, sheet.records, init),
      comments: new Map(comments.map(([row], at) => [row, masked[at]!])),
    };
  });
  return chooseTable(await Promise.all(sheets), wanted);
}
