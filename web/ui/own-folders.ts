/** Adds and removes the folders of the user's own machine. */
import { h } from 'preact';
import type { OwnFolders } from '../../server/web-api/own-folders.ts';
import { icon } from './parts/icons.ts';
import { postToNode, usePolled } from './parts/node-calls.ts';
import {
  card,
  checkable,
  div,
  failure,
  labelled,
  li,
  loading,
  para,
  small,
  strong,
  ul,
} from './parts/tags.ts';
import { ActForm, textIn } from './parts/widgets.ts';

export function OwnFoldersCard() {
  const { value, error } = usePolled<OwnFolders>('page/own-folders', 2_000);
  if (value === undefined || value.refusal !== undefined)
    return card('On this machine', value === undefined ? loading(error) : para('quiet', value.refusal));
  const add = (_pressed: string, fields: FormData) =>
    postToNode('page/own-folders', {
      add: textIn(fields, 'path'),
      with: textIn(fields, 'with')?.split(/\s*,\s*/),
      share: fields.has('files') ? 'files' : 'passages',
    });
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
        h(ActForm, {
          isQuiet: true,
          buttons: { remove: 'Stop sharing' },
          onSend: () => postToNode('page/own-folders', { remove: name }),
        }),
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
      { key: rows.length, buttons: { add: 'Share the folder' }, onSend: add },
      labelled('Path of a folder', { name: 'path', required: true, placeholder: '~/Documents' }),
      labelled('Only with these people or groups (optional)', { name: 'with', placeholder: 'dana, finance' }),
      checkable('Readers may open the original files', { name: 'files', type: 'checkbox' }),
    ),
  );
}
