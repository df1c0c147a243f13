/** One attached file as material for a prompt: its text, or the image itself. */

import type { FileReference } from '../../../../protocol/messages.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { decodeText } from '../../../../protocol/text/index.ts';
import {
  type AttachmentReader,
  type Excerpt,
  fileBytesMax,
  type ScoredExcerpt,
  selectEvidence,
  tooLargeReason,
  type UnreadFile,
} from '../../../documents/client/index.ts';
import type { ModelOption } from '../calling/choose-model.ts';
import type { QuotedText } from '../prompt.ts';

export interface ReadingInit {
  readonly models: readonly ModelOption[];
  readonly attachmentReader?: AttachmentReader | undefined;
}

export interface Attachment {
  readonly file: FileReference;
  /** `undefined` when nothing of the file could be read. */
  readonly block: QuotedText | undefined;
  readonly unread: readonly UnreadFile[];
  /** The passages that extraction made. Plain text is split only when it is searched. */
  readonly excerpts?: readonly Excerpt[];
}

/** The strictest of the hosted APIs takes 5 MB in base64. */
const imageBytesMax = 3_750_000;
const imageType = /^image\/(png|jpeg|gif|webp)$/;
const scanType = /^image\/(png|jpeg|gif|webp|tiff|bmp)$/;
const documentType = /^application\/(pdf|zip|vnd\.openxmlformats)/;
const mediaType = /^(image|audio|video|font)\/(?!svg)/;
/** A short page that is mostly markup is shown as source, since the request is then likely about the markup. */
const sourceCharsMax = 16_000;
/** A search stands in for reading only if its best passage has most of the request's words. */
const matchScoreMin = 0.5;

const canSee = (file: FileReference, { models }: ReadingInit) =>
  imageType.test(file.mediaType) && models.some((model) => model.images === true);

/** Whether this agent can read an image only by OCR. */
export const needsOcr = (file: FileReference, init: ReadingInit) =>
  scanType.test(file.mediaType) && !canSee(file, init) && init.attachmentReader?.hasOcr?.() === true;

/** Whether this agent can read a file, judging by its type and size. The content may still be unreadable. */
export function canRead(file: FileReference, init: ReadingInit): boolean {
  if (scanType.test(file.mediaType)) return canSee(file, init) || needsOcr(file, init);
  return (
    !mediaType.test(file.mediaType) &&
    (init.attachmentReader !== undefined || !documentType.test(file.mediaType))
  );
}

export async function readAttachment(
  file: FileReference,
  fetch: (file: FileReference) => Promise<Uint8Array>,
  init: ReadingInit,
): Promise<Attachment> {
  const label = `file ${oneLine(file.name, 100)}`;
  const refuse = (reason: string) => ({ file, block: undefined, unread: [{ file: file.name, reason }] });
  if (imageType.test(file.mediaType) && !canRead(file, init)) {
    return refuse('is an image, and the agent has neither OCR nor a model with `images: true`');
  }
  if (canSee(file, init)) {
    if (file.bytes > imageBytesMax) return refuse(`is an image of more than ${imageBytesMax / 1e6} MB`);
    const image = { mediaType: file.mediaType, base64: toBase64(await fetch(file)) };
    return { file, block: { label, text: '(an image, attached to this message)', image }, unread: [] };
  }
  if (file.bytes > fileBytesMax) return refuse(tooLargeReason);
  const bytes = await fetch(file);
  const isDocument = documentType.test(file.mediaType) || /\.(pdf|rtf|docx|xlsx|pptx|zip)$/i.test(file.name);
  const source = isDocument ? undefined : decodeText(bytes)?.text;
  const plain = source !== undefined && {
    file,
    block: { label: `${label}, ${source.trimEnd().split('\n').length} lines`, text: source },
    unread: [],
  };
  if (init.attachmentReader === undefined) return plain || refuse('is not a text file');
  if (plain && !/\.(x?html?|eml|mbox|mht(ml)?|doc|xls)$/i.test(file.name)) return plain;
  const { excerpts, unread } = await init.attachmentReader.extract(file.name, bytes);
  const text = joinExcerpts(excerpts, file.name);
  if (
    plain &&
    /\.x?html?$/i.test(file.name) &&
    source.length <= sourceCharsMax &&
    text.length < source.length / 2
  ) {
    return plain;
  }
  if (text === '' && unread.length === 0) return refuse('has no text');
  return { file, block: text === '' ? undefined : { label, text }, unread, excerpts };
}

/** A note for the model that a file is unreadable, so that it does not guess the content. */
export const describeUnread = ({ name }: FileReference) =>
  `(The attached file ${oneLine(name, 100)} could not be read.)`;

/** The passages of long attachments that match the request. Empty if none matches well: the files must then be read. */
export async function searchAttachments(
  attachments: readonly Attachment[],
  request: string,
  { attachmentReader: reader }: ReadingInit,
): Promise<readonly ScoredExcerpt[]> {
  if (reader === undefined) return [];
  const split = attachments.map(async ({ file, block, excerpts }) =>
    block === undefined || block.image !== undefined
      ? []
      : (excerpts ?? (await reader.extract(file.name, new TextEncoder().encode(block.text))).excerpts),
  );
  const found = await reader.search((await Promise.all(split)).flat(), request);
  return (found[0]?.score ?? 0) < matchScoreMin ? [] : selectEvidence(found);
}

/** A line such as `[page 3]` marks each new page, sheet or archive entry, so that the model can cite it. */
function joinExcerpts(excerpts: readonly Excerpt[], name: string): string {
  const placeOf = (excerpt?: Excerpt) =>
    [
      excerpt?.file === name ? '' : excerpt?.file,
      excerpt?.page && `page ${excerpt.page}`,
      excerpt?.line && excerpt.heading,
      excerpt?.isRecognised && 'recognised text',
    ]
      .filter(Boolean)
      .join(', ');
  return excerpts
    .map((excerpt, at) => {
      const place = placeOf(excerpt);
      return place === '' || place === placeOf(excerpts[at - 1])
        ? excerpt.text
        : `[${place}]\n${excerpt.text}`;
    })
    .join('\n\n');
}

function toBase64(bytes: Uint8Array): string {
  let binary = '';
  for (let at = 0; at < bytes.length; at += 8_192) {
    binary += String.fromCharCode(...bytes.subarray(at, at + 8_192));
  }
  return btoa(binary);
}
