/** The boxes of a job's graph. */
import { type ComponentChildren, h } from 'preact';
import { useState } from 'preact/hooks';
import type { JobStory } from '../../../server/web-api/browser/api-types.ts';
import { shortly } from '../parts/format.ts';
import { Prose } from '../parts/markdown.ts';
import { button, div, pageLink, small, strong } from '../parts/tags.ts';
import type { JobMoment } from './job-snapshot.ts';

const briefChars = 280;

/** `look` has a tone, and `pending` for something that has not arrived. */
export const drawNode = (look: string, head: ComponentChildren, ...body: ComponentChildren[]) =>
  div(`node ${look}`, div('row', head), body);

export function drawAgent({ who }: JobStory, name: string, did: string | undefined) {
  if (did === undefined) return strong(name);
  return [pageLink(`agents/${did}`, strong(name)), who[did] && small(`at ${who[did].node}`)];
}

/** The first paragraph, without the marks of Markdown. */
const briefOf = (text: string) =>
  shortly(
    text
      .trim()
      .split('\n\n', 1)[0]!
      .replace(/^#+ |\*\*|!\[|\]\([^)]{0,255}\)/g, ''),
    briefChars,
  );

/** The beginning of a text, which opens on a click. With `files` it is an agent's Markdown, and otherwise a quotation. */
export function Excerpt({ text, files }: { readonly text: string; readonly files?: JobMoment['files'] }) {
  const [isWhole, setWhole] = useState(false);
  const brief = files ? briefOf(text) : shortly(text, briefChars);
  const shownText = isWhole && files ? h(Prose, { text, files }) : div('said', isWhole ? text : brief);
  const toggle = brief !== text && button(isWhole ? 'Less' : 'Read all', () => setWhole(!isWhole), 'slight');
  return [shownText, toggle];
}
