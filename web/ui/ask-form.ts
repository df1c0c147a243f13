/** The form for asking the mesh. Files can be chosen, or dropped anywhere in the window. */
import { h } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { sha256 } from '../../client/connection/index.ts';
import { toHex } from '../../protocol/bytes.ts';
import type { Turn } from '../../protocol/job/messages.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { counted } from './parts/format.ts';
import { callNode, doAct } from './parts/node-calls.ts';
import { button, checkable, div, folded, labelled, small, tag } from './parts/tags.ts';
import { ActForm, drafts, numberIn, textIn } from './parts/widgets.ts';

/** A browser hashes a file only as a whole, in memory. */
const fileBytesMax = 256 * 2 ** 20;
const filesMax = 64;

/** The files that the user has chosen or already uploaded. They are kept when the view changes. */
let draftFiles: readonly (File | FileReference)[] = [];

export function draftAgain(query: string, files: readonly FileReference[]): void {
  drafts.set('ask', { query });
  draftFiles = files;
  location.assign('#/jobs');
}

export function AskForm() {
  const [files, setFiles] = useState(draftFiles);
  useEffect(() => {
    draftFiles = files;
  }, [files]);
  const [isOver, setOver] = useState(false);
  const add = (more: readonly File[]) => setFiles((old) => [...old, ...more]);
  useEffect(() => {
    const gone = new AbortController();
    function onDrag(event: DragEvent): void {
      if (!event.dataTransfer?.types.includes('Files')) return;
      event.preventDefault();
      setOver(event.type === 'dragover');
      if (event.type === 'drop') add([...event.dataTransfer.files]);
    }
    for (const type of ['dragover', 'dragleave', 'drop'] as const)
      addEventListener(type, onDrag, { signal: gone.signal });
    return () => gone.abort();
  }, []);

  function onChange({ currentTarget: input }: { currentTarget: HTMLInputElement }): void {
    add([...input.files!]);
    input.value = '';
  }

  async function onSend(_pressed: string, fields: FormData): Promise<void> {
    const query = textIn(fields, 'query');
    if (query === undefined) throw new Error('Write your question first.');
    if (files.length > filesMax)
      throw new Error(`You can attach at most ${filesMax} files. Put them into a zip archive.`);
    const sent: Awaited<ReturnType<typeof sendFile>>[] = [];
    for (const file of files) {
      const isTaken = sent.some(({ name }) => name === file.name);
      sent.push(
        'sha256' in file
          ? file
          : await sendFile(file, isTaken ? `${sent.length + 1}-${file.name}` : file.name),
      );
    }
    const limits = {
      cost: numberIn(fields, 'cost'),
      tokens: numberIn(fields, 'tokens'),
      vote: numberIn(fields, 'vote'),
    };
    const { id } = await doAct({
      act: 'ask',
      query,
      files: sent,
      ...limits,
      review: fields.has('review'),
      fresh: fields.has('fresh'),
    });
    draftFiles = [];
    location.assign(`#/jobs/${id}`);
  }

  return h(
    ActForm,
    { buttons: { ask: 'Ask' }, draft: 'ask', onSend },
    labelled('Your question', {
      name: 'query',
      rows: 2,
      required: true,
      placeholder: 'What stands out in this data?',
    }),
    div(
      isOver ? 'over' : '',
      tag('label')(
        'drop',
        tag('input')({ type: 'file', multiple: true, class: 'unseen', onChange }),
        'Drop files here, or choose them',
      ),
    ),
    files.map((file) =>
      div(
        'row',
        file.name,
        small(counted('size' in file ? file.size : file.bytes, 'byte')),
        button('Remove', () => setFiles(files.filter((one) => one !== file)), 'slight'),
      ),
    ),
    folded(
      'Budget and review',
      div(
        'row',
        labelled('Maximum cost', { name: 'cost', type: 'number', min: 0, step: 'any' }),
        labelled('Maximum tokens', { name: 'tokens', type: 'number', min: 1 }),
        labelled('Agents that vote', { name: 'vote', type: 'number', min: 2, max: 32 }),
      ),
      checkable('Another agent must review each part', { name: 'review', type: 'checkbox' }),
      checkable('Run again even if cached', { name: 'fresh', type: 'checkbox' }),
    ),
  );
}

/** Continues the conversation of a job, with its files. */
export function drawReplyBox(job: string, conversation: readonly Turn[], files: readonly FileReference[]) {
  async function onSend(_pressed: string, fields: FormData): Promise<void> {
    const query = textIn(fields, 'query');
    if (query === undefined) throw new Error('Write your reply first.');
    const again = files.map(({ sha256: hash, bytes, name }) => ({ sha256: hash, bytes, name }));
    const { id } = await doAct({
      act: 'ask',
      query,
      files: again,
      conversation: [...conversation],
      review: false,
      fresh: true,
    });
    location.assign(`#/jobs/${id}`);
  }
  return h(
    ActForm,
    { key: job, buttons: { reply: 'Reply' }, draft: `reply ${job}`, onSend },
    labelled('Your reply or follow-up', { name: 'query', rows: 2, required: true }),
  );
}

async function sendFile(file: File, name: string) {
  if (file.size === 0) throw new Error(`${file.name} is empty: remove it.`);
  if (file.size > fileBytesMax) throw new Error(`${file.name} is over 256 MiB: use “ampmesh ask --attach”.`);
  const bytes = await file.arrayBuffer().catch((cause: unknown) => {
    throw new Error(`${file.name} cannot be read. If it is a folder, attach its files.`, { cause });
  });
  // Over plain HTTP from another machine a browser offers no cryptography.
  const hash = toHex(
    crypto.subtle
      ? new Uint8Array(await crypto.subtle.digest('SHA-256', bytes))
      : sha256(new Uint8Array(bytes)),
  );
  await callNode(`blobs/${hash}`, { method: 'PUT', body: file });
  return { sha256: hash, bytes: file.size, name };
}
