/** The form for asking the mesh. Files can be chosen, or dropped anywhere in the window. */
import { h } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Turn } from '../../protocol/job/messages.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { counted } from './parts/format.ts';
import { doAct } from './parts/node-calls.ts';
import { button, checkable, div, folded, labelled, small, tag } from './parts/tags.ts';
import { uploadFiles, useDroppedFiles } from './parts/upload.ts';
import { ActForm, drafts, numberIn, textIn } from './parts/widgets.ts';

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
  const add = (more: readonly File[]) => setFiles((old) => [...old, ...more]);
  const isOver = useDroppedFiles(add);

  function onChange({ currentTarget: input }: { currentTarget: HTMLInputElement }): void {
    add([...input.files!]);
    input.value = '';
  }

  async function onSend(_pressed: string, fields: FormData): Promise<void> {
    const query = textIn(fields, 'query');
    if (query === undefined) throw new Error('Write your question first.');
    const sent = await uploadFiles(files);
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
        button('Remove', () => setFiles(files.filter((candidate) => candidate !== file)), 'slight'),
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
