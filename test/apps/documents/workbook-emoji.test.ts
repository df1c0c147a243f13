import { expect, test } from 'vitest';
import { editXmlParts, readSheets, sheetLibrary } from '../../../apps/documents/files/spreadsheet.ts';
import { attachmentReader } from '../../../apps/sources/attachment-reader.ts';

test.each(['xlsx', 'ods'] as const)(
  'an emoji that .%s has as a character reference is in its table and in its text',
  async (bookType) => {
    const { utils, write } = sheetLibrary();
    const book = utils.book_new(utils.aoa_to_sheet([['review'], ['Love it SMILE']]));
    const bytes = editXmlParts(write(book, { type: 'buffer', bookType }), (xml) =>
      xml.replace('SMILE', '&#128578;&#x1F642;'),
    );

    expect(readSheets(bytes, true)).toMatchObject([{ records: [['review'], ['Love it 🙂🙂']] }]);
    expect(JSON.stringify(await attachmentReader.extract(`a.${bookType}`, bytes))).toContain('Love it 🙂🙂');
  },
);
