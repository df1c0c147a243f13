/** E-books: the chapters in reading order. @see EPUB 3.3, 5.7 */
import { posix } from 'node:path';
import { unescape as decodePercent } from 'node:querystring';
import { type Content, type Reading, Unreadable } from './extracted.ts';
import { findAll, textOf } from './markup.ts';
import type { Package } from './office/package.ts';
import { readHtml } from './read-html.ts';

export function readEpub(book: Package, reading: Reading): Content {
  const path = findAll(book.xml('META-INF/container.xml'), 'rootfile')[0]?.attributes['full-path'] ?? '';
  const root = book.xml(path);
  const items = new Map(
    findAll(root, 'item', 'opf:item').map(({ attributes }) => [attributes.id, attributes]),
  );
  const encrypted = book.text('META-INF/encryption.xml');
  const blocks = findAll(root, 'itemref', 'opf:itemref').flatMap(({ attributes }) => {
    const href = items.get(attributes.idref)?.href ?? '';
    const chapter = posix.join(posix.dirname(path), decodePercent(href));
    if (href !== '' && encrypted.includes(href)) throw new Unreadable('is encrypted (DRM)');
    if (!book.has(chapter)) reading.missed.add(`the chapter ${href}`);
    const isPicture = items.get(attributes.idref)?.['media-type']?.match(/^image\/(?!svg)/);
    if (isPicture) reading.pictures.add('pictures');
    // A reading device does not show the title element of a chapter.
    return isPicture
      ? []
      : readHtml(book.text(chapter).replace(/<title>[^<]*<\/title>/, ''), reading, 'xhtml').blocks;
  });
  const field = (name: string) => textOf(findAll(root, name)[0]).trim();
  return { blocks, title: field('dc:title'), date: new Date(field('dc:date').slice(0, 10)) };
}
