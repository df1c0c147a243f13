/** Links and e-mail addresses in a text, each whole. */
import { LinkifyIt } from 'linkify-it';

export interface FoundLink {
  readonly kind: 'link' | 'e-mail';
  readonly text: string;
  /** The link's start offset in the text. */
  readonly from: number;
  readonly to: number;
}

const finder = new LinkifyIt({ fuzzyLink: true, fuzzyEmail: true });
/** These file extensions are also country domains. A bare `notes.md` is treated as a file, not a link. */
const fileName = /^[^/]+\.(?:md|py|rs|sh|pl|ps|cc|so|ml|tf)$/i;

export function findLinks(text: string): readonly FoundLink[] {
  return (finder.match(text) ?? [])
    .filter((match) => match.schema !== '' || !fileName.test(match.raw))
    .map((match) => ({
      kind: match.schema === 'mailto:' ? 'e-mail' : 'link',
      text: match.raw,
      from: match.index,
      to: match.lastIndex,
    }));
}
