/** Converts between A2A parts and mesh content. */
import type { Part } from '@a2a-js/sdk';
import type { TeamContent } from '../../../client/internal.ts';
import type { FileReference } from '../../../protocol/messages.ts';

export function partOfContent(content: TeamContent): object {
  return typeof content === 'string' ? { text: content } : { data: content };
}

/** Converts a file to a URL part, which the caller fetches from the node with its token. */
export function partOfFile({ sha256, name, mediaType }: FileReference, origin: string, from: string): object {
  return { url: `${origin}/blobs/${sha256}?from=${from}`, filename: name, mediaType };
}

/** A streamed artifact has one part for each chunk, which may end inside a word. So adjacent texts become one. */
export function joinChunks(parts: readonly Part[]): readonly Part[] {
  const joined: Part[] = [];
  for (const part of parts) {
    const last = joined.at(-1);
    if (
      last?.content?.$case === 'text' &&
      part.content?.$case === 'text' &&
      last.filename === part.filename
    ) {
      joined[joined.length - 1] = {
        ...last,
        content: { $case: 'text', value: last.content.value + part.content.value },
      };
    } else {
      joined.push(part);
    }
  }
  return joined;
}

/**
 * Converts all parts except file bytes. A single object stays structured; anything else is joined into one text. URLs
 * are passed on and never fetched.
 */
export function contentOfParts(parts: readonly Part[]): TeamContent {
  const values: unknown[] = parts.flatMap(({ content }) =>
    content === undefined || content.$case === 'raw' ? [] : [content.value],
  );
  const [first] = values;
  if (values.length === 1 && typeof first === 'object' && first !== null && !Array.isArray(first)) {
    return { ...first };
  }
  return values.map((value) => (typeof value === 'string' ? value : JSON.stringify(value))).join('\n');
}
