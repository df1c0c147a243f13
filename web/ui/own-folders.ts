/** Adds and removes the folders of the user's own machine. */

import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { SharePreview } from '../../server/service/preview-folder.ts';
import type { OwnFolders } from '../../server/web-api/own-folders.ts';
import { CopyButton, icon } from './parts/icons.ts';
import { postToNode } from './parts/node-calls.ts';
import { useNode } from './parts/node-data.ts';
import {
  card,
  checkable,
  div,
  failure,
  folded,
  labelled,
  li,
  loading,
  para,
  pre,
  small,
  strong,
  ul,
} from './parts/tags.ts';
import { ActForm, ConfirmButton, textIn } from './parts/widgets.ts';
import { drawPreview } from './share-preview.ts';

/** A page must not start commands or take keys, so it shows the line for a terminal. */
const terminalLines = {
  'A command’s output': 'ampmesh add --source "df -h" --name disks',
  'A PostgreSQL database, with its password in PGPASSWORD':
    'ampmesh add postgres://USER@HOST/NAME --tables orders',
  'A hosted model, with its key in OPENAI_API_KEY': 'ampmesh add openai',
  'The models of Ollama': 'ampmesh add ollama',
};

export function OwnFoldersCard() {
  const [preview, setPreview] = useState<SharePreview>();
  const { value, error } = useNode<OwnFolders>('page/own-folders');
  if (value === undefined || value.refusal !== undefined) {
    return card('On this machine', value === undefined ? loading(error) : para('quiet', value.refusal));
  }

  async function send(pressed: string, fields: FormData): Promise<void> {
    const listIn = (name: string) => textIn(fields, name)?.split(/\s*,\s*/);
    const choice = {
      add: textIn(fields, 'path'),
      with: listIn('with'),
      tables: listIn('tables'),
      mask: listIn('mask'),
    };
    setPreview(undefined);
    if (pressed === 'preview') {
      setPreview(await postToNode<SharePreview>('page/own-folders/preview', choice));
    } else {
      await postToNode('page/own-folders', {
        ...choice,
        open: fields.has('open'),
        share: fields.has('files') ? 'files' : 'passages',
      });
    }
  }

  const rows = value.folders.map(({ name, target, state, summary, progress, problem, warning }) =>
    li(
      { key: name },
      div(
        'thing',
        icon('folder'),
        div(
          'grow',
          strong(target),
          div(
            '',
            small(progress ? `${progress.task}: ${progress.done} of ${progress.total}` : (summary ?? state)),
          ),
        ),
        h(
          ConfirmButton,
          {
            words: 'Stop sharing',
            question: `Stop sharing ${name}?`,
            onConfirm: () => postToNode('page/own-folders', { remove: name }),
          },
          para('', `Nobody can then search ${target}, or open its files. The files stay where they are.`),
          para(
            '',
            'If it is private, earlier answers from it are erased within a minute. If it is open, they keep the passages that they cite.',
          ),
        ),
      ),
      warning && para('quiet', warning.text),
      failure(problem),
    ),
  );
  return card(
    'On this machine',
    ul('list', rows),
    h(
      ActForm,
      {
        key: rows.length,
        isAlwaysChecked: true,
        buttons: { preview: 'Preview', add: 'Share the folder' },
        onSend: send,
      },
      labelled('Path of a folder', { name: 'path', required: true, placeholder: '~/Documents' }),
      labelled('Only with these people or groups (optional)', { name: 'with', placeholder: 'dana, finance' }),
      value.needsAudience
        ? checkable('Or open it to everybody in the mesh', { name: 'open', type: 'checkbox' })
        : para(
            'quiet',
            'This mesh has no people yet. Without names, the folder is open to the whole mesh and its hosted models.',
          ),
      checkable('Readers may open the original files', { name: 'files', type: 'checkbox' }),
      folded(
        'Choose tables and columns',
        labelled('Only these tables (optional)', { name: 'tables', placeholder: 'orders, products' }),
        labelled('Mask these columns (optional)', { name: 'mask', placeholder: 'email, phone' }),
      ),
    ),
    preview && drawPreview(preview),
    folded(
      'Share a command, a database or a model',
      para('quiet', 'Run one of these in a terminal on this machine.'),
      Object.entries(terminalLines).map(([title, line]) => [
        small(title),
        div('row', pre('grow', line), h(CopyButton, { text: line, words: `Copy ${line}` })),
      ]),
    ),
  );
}
