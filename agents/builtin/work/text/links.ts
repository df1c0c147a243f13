/** Links and e-mail addresses in a text, each whole. */
import { LinkifyIt } from 'linkify-it';

export interface FoundLink {
  readonly kind: 'link' | 'e-mail';
  readonly text: string;
  /** Where it stands in the text. */
  readonly from: number;
  readonly to: number;
}

const finder = new LinkifyIt({ fuzzyLink: true, fuzzyEmail: true });
/** These end the names of files and of countries' domains; a bare `notes.md` is a file. */
const fileName = /^[^/]+\.(?:md|py|rs|sh|pl|ps|cc|so|ml|tf)$/i;

export function findLinks(text: string): readonly FoundLink[] {
  return (finder.match(text) ?? [])
    .filter((one) => one.schema !== '' || !fileName.test(one.raw))
    .map((one) => ({
      kind: one.schema === 'mailto:' ? 'e-mail' : 'link',
      text: one.raw,
      from: one.index,
      to: one.lastIndex,
    }));
}
