/** Displays agents' files. No file is ever given a same-origin URL that a browser would open as a document. */
import { h } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { FileReference } from '../../../protocol/messages.ts';
import { counted, shortly } from './format.ts';
import { callNode } from './node-calls.ts';
import type { Loaded } from './node-data.ts';
import { div, li, loading, pre, small, strong, tag, ul } from './tags.ts';
import { ActForm } from './widgets.ts';

export type AgentsFile = FileReference & { readonly from: string };

const shownBytesMax = 8 * 2 ** 20;
const shownCharsMax = 50_000;

export async function fetchBlob(sha256: string, from: string): Promise<Blob> {
  return (await callNode(`blobs/${sha256}?from=${encodeURIComponent(from)}`)).blob();
}

export function saveAs(name: string, content: BlobPart): void {
  const href = URL.createObjectURL(new Blob([content], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

export const findFile = (files: readonly AgentsFile[], href: string) =>
  files.find(({ name }) => [name, encodeURI(name)].includes(href.replace(/^\.?\//, '')));

async function readAsDataUrl({ sha256, from, mediaType: type }: AgentsFile): Promise<string> {
  const reader = new FileReader();
  reader.readAsDataURL(new Blob([await fetchBlob(sha256, from)], { type }));
  return new Promise((resolve, reject) => {
    reader.onload = () => resolve(reader.result as string);
    reader.onerror = () => reject(reader.error);
  });
}

/** The frame can load nothing, so a document's pictures, styles and scripts go into it. */
async function readForShow(file: AgentsFile, beside: readonly AgentsFile[]): Promise<string> {
  if (file.bytes > shownBytesMax) throw new Error(`${file.name} is too large to show: download it.`);
  if (file.mediaType.startsWith('image/')) return readAsDataUrl(file);
  let text = await (await fetchBlob(file.sha256, file.from)).text();
  if (text.includes('\0')) throw new Error(`${file.name} is not a text file in UTF-8: download it.`);
  if (!file.mediaType.startsWith('text/html')) return text;
  const folder = file.name.replace(/[^/]*$/, '');
  for (const href of new Set(text.match(/(?<=\b(?:src|href)=")[^"]{1,255}/g))) {
    const other = findFile(beside, folder + href.replace(/^\.?\//, '')) ?? findFile(beside, href);
    if (other !== undefined && other.bytes + text.length < 2 * shownBytesMax) {
      text = text.replace(`="${href}"`, `="${await readAsDataUrl(other)}"`);
    }
  }
  return text;
}

export function FilePreview({
  file,
  beside = [],
  alt,
}: {
  file: AgentsFile;
  beside?: readonly AgentsFile[];
  alt?: string;
}) {
  const [{ value, error }, setState] = useState<Loaded<string>>({});
  useEffect(() => {
    readForShow(file, beside).then(
      (value) => setState({ value }),
      ({ message }: Error) => setState({ error: message }),
    );
  }, [file.sha256]);
  if (value === undefined) return loading(error);
  if (file.mediaType.startsWith('image/')) {
    return h('img', { class: 'preview', src: value, alt: alt || file.name });
  }
  if (!file.mediaType.startsWith('text/html')) return pre('', shortly(value, shownCharsMax));
  const onLoad = ({ currentTarget }: Event) =>
    (currentTarget as HTMLIFrameElement).contentWindow?.postMessage({ html: value }, '*');
  return div(
    '',
    small('Made by an agent. It runs in a sandbox and cannot act in your name. Do not type secrets into it.'),
    tag('iframe')({ sandbox: 'allow-scripts', src: 'page/frame', title: file.name, onLoad }),
  );
}

export function FileList({ files }: { readonly files: readonly AgentsFile[] }) {
  const [open, setOpen] = useState<string>();
  const unique = new Map(files.map((file) => [`${file.sha256} ${file.name}`, file]));
  return ul(
    'list',
    [...unique].map(([key, file]) =>
      li(
        { key },
        div(
          'row',
          div('grow', strong(file.name), ' ', small(counted(file.bytes, 'byte'))),
          h(ActForm, {
            isQuiet: true,
            buttons: {
              ...(file.mediaType !== 'application/zip' && { open: open === key ? 'Hide' : 'Open' }),
              save: 'Download',
            },
            onSend: async (pressed) =>
              pressed === 'open'
                ? setOpen(open === key ? undefined : key)
                : saveAs(file.name, await fetchBlob(file.sha256, file.from)),
          }),
        ),
        open === key && h(FilePreview, { file, beside: files }),
      ),
    ),
  );
}
