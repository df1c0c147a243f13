/** A2A's parts and the mesh's content, each as the other. */
import type { Part } from '@a2a-js/sdk';
import type { TeamContent } from '../../client/connection/index.ts';
import type { FileReference } from '../../protocol/messages.ts';

export function partOfContent(content: TeamContent): object {
  return typeof content === 'string' ? { text: content } : { data: content };
}

/** The caller fetches it from the node, with its token. */
export function partOfFile({ sha256, name, mediaType }: FileReference, origin: string, from: string): object {
  return { url: `${origin}/blobs/${sha256}?from=${from}`, filename: name, mediaType };
}

/** All but the bytes of files. One object stays data; else all is one text. An address is passed on, never fetched. */
export function contentOfParts(parts: readonly Part[]): TeamContent {
  const values: unknown[] = parts.flatMap(({ content }) =>
    content === undefined || content.$case === 'raw' ? [] : [content.value],
  );
  const [first] = values;
  if (values.length === 1 && typeof first === 'object' && first !== null && !Array.isArray(first))
    return { ...first };
  return values.map((value) => (typeof value === 'string' ? value : JSON.stringify(value))).join('\n');
}
