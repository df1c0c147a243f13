/** PowerPoint presentations. A slide counts as a page. */
import { type Block, type Content, type Reading, skipHidden } from '../extracted.ts';
import { appendMargins, labelled, withPage } from '../flow.ts';
import { childOf, findAll, textOf } from '../markup.ts';
import type { Package } from './package.ts';
import { readDrawing } from './read-drawing.ts';

export function readPptx(parts: Package, reading: Reading): Content {
  const slides = parts.relations('ppt/presentation.xml');
  const templates = new Set<string>();
  const read = (path: string, placeholders = /./) =>
    readDrawing(parts.xml(path), { parts, relations: parts.relations(path), reading, placeholders });
  const related = (path: string, type: string) =>
    [...parts.relations(path).values()]
      .filter((relation) => relation.type === type)
      .map((relation) => relation.path);

  const blocks = findAll(parts.xml('ppt/presentation.xml'), 'p:sldId').flatMap(
    ({ attributes }, at): Block[] => {
      const path = slides.get(attributes['r:id'])?.path ?? '';
      if (!parts.has(path)) reading.missed.add(`slide ${at + 1}`);
      const slide = parts.xml(path);
      const { show = '1' } = childOf(slide, 'p:sld')?.attributes ?? {};
      if (/^(0|false)$/.test(show) && skipHidden(reading, `slide ${at + 1}`)) return [];
      for (const layout of related(path, 'slideLayout')) {
        for (const template of templates.has(layout) ? [] : [layout, ...related(layout, 'slideMaster')]) {
          templates.add(template);
        }
      }
      const comments = related(path, 'comments').flatMap((commentsPath) => [
        ...findAll(parts.xml(commentsPath), 'p:text').map((text) => ({ text: textOf(text) })),
        ...read(commentsPath),
      ]);
      const content = [
        { level: 1, isLabel: true, text: '' },
        ...readDrawing(slide, { parts, relations: parts.relations(path), reading }),
        ...labelled(
          'Speaker notes:',
          related(path, 'notesSlide').flatMap((notes) => read(notes, /^body$/)),
        ),
        ...labelled('Comment:', comments),
      ];
      return withPage(content, at + 1);
    },
  );
  // Text on a layout or master appears on every slide that uses it. The pictures of a layout or master are decoration.
  const background = [...templates].flatMap((path) =>
    readDrawing(parts.xml(path), {
      parts,
      relations: parts.relations(path),
      reading: { ...reading, pictures: new Set() },
      placeholders: /^$/,
    }),
  );
  return { ...parts.metadata(), blocks: appendMargins(blocks, background) };
}
