/** What the mesh shares with the user: folders, models and tools, with their owners and their state. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { ListResult } from '../../apps/documents/client/index.ts';
import type { SharedModel } from '../../protocol/models/shared-models.ts';
import type { ShownNow } from '../../server/web-api/browser/api-types.ts';
import type { SharedFolder, ToolServers } from '../../server/web-api/shared.ts';
import { useFolders } from './chat/chat-calls.ts';
import { SourcePanel } from './chat/source-panel.ts';
import { goTo } from './explore/view.ts';
import { MachinesCard } from './machines-card.ts';
import { OwnFoldersCard } from './own-folders.ts';
import { counted } from './parts/format.ts';
import { icon } from './parts/icons.ts';
import { useNode } from './parts/node-data.ts';
import {
  badge,
  button,
  card,
  div,
  failure,
  folded,
  h1,
  li,
  loading,
  para,
  small,
  span,
  strong,
  tag,
  ul,
} from './parts/tags.ts';
import { Dialog, useFirst } from './parts/widgets.ts';

const logName = /\.(?:log|jsonl|ndjson)$/i;

export function SharedView({ now }: { readonly now: ShownNow }) {
  const { value: folders, error } = useFolders();
  const [shown, more] = useFirst(folders ?? [], 20);
  return div(
    'stack shared',
    div(
      '',
      h1('', 'Shared'),
      para('quiet', 'What your team shares with you. Files stay on their owners’ machines.'),
    ),
    h(MachinesCard, {}),
    card(
      'Folders and other sources',
      folders === undefined && loading(error),
      folders?.length === 0 && para('quiet', 'Nobody shares a folder with you yet.'),
      ul(
        'list',
        shown.map((folder) => h(FolderRow, { key: folder.did, folder })),
      ),
      more,
    ),
    now.me.may.includes('operate') && h(OwnFoldersCard, {}),
    h(Models, {}),
    h(Tools, {}),
  );
}

/** The node names another machine only to a viewer who may `watch`. */
const describeMachine = (name: string) => `on ${name.startsWith('…') ? 'another machine' : name}`;

function FolderRow({ folder }: { readonly folder: SharedFolder }) {
  const { name, machine, isPrivate, fileCount = 0, pendingCount = 0, unreadCount = 0, problem } = folder;
  const [isOpen, setOpen] = useState(false);
  const facts = [describeMachine(machine), problem ?? counted(fileCount, 'file')];
  let state = badge('warning', 'Not listed');
  if (pendingCount > 0) state = badge('busy', `Indexing, ${pendingCount} left`);
  else if (problem === undefined) state = badge('good', 'Ready');

  return li(
    '',
    div(
      'thing',
      icon(isPrivate ? 'lock' : 'folder'),
      div('grow', strong(name), div('', small(facts.join(' · ')))),
      div(
        'row',
        isPrivate && badge('plain', 'Private'),
        unreadCount > 0 && badge('warning', `${counted(unreadCount, 'file')} unreadable`),
        state,
        fileCount > 0 &&
          tag('button')(
            {
              class: 'slight',
              'aria-expanded': isOpen,
              'aria-label': `Files of ${name}`,
              onClick: () => setOpen(!isOpen),
            },
            'Files',
          ),
      ),
    ),
    pendingCount > 0 &&
      tag('progress')({ value: fileCount, max: fileCount + pendingCount, 'aria-label': `Indexing ${name}` }),
    isOpen && h(FileRows, { folder }),
  );
}

function FileRows({ folder: { did: owner, name: by } }: { readonly folder: SharedFolder }) {
  const { value, error } = useNode<ListResult>('page/files', {
    pace: 'shares',
    body: { list: { owners: [owner] } },
  });
  const [shown, more] = useFirst(value?.files ?? [], 20);
  const [file, setFile] = useState<string>();
  const onClose = () => setFile(undefined);
  if (value === undefined) return loading(error);
  const hiddenCount = value.matchCount - value.files.length;
  return div(
    'files',
    shown.map((ownedDocument) =>
      div(
        'row',
        span(
          'grow',
          button(
            ownedDocument.file,
            () =>
              logName.test(ownedDocument.file)
                ? goTo({ owner: by, path: ownedDocument.file })
                : setFile(ownedDocument.file),
            'slight',
          ),
        ),
        small(ownedDocument.date),
      ),
    ),
    more || (hiddenCount > 0 && small(`${hiddenCount} more files are not listed. A search finds them.`)),
    file &&
      h(
        Dialog,
        { title: by, onClose },
        h(SourcePanel, { source: { by, owner, file, text: '' }, claim: '', onClose }),
      ),
  );
}

function Models() {
  const { value: models, error } = useNode<readonly SharedModel[]>('shared-models?load');
  const [shown, more] = useFirst(models ?? [], 20);
  const rows = shown.map(
    ({ name, machine, kind, window, tools, images, isHosted, mayCall, running = 0, waiting = 0 }) => {
      const facts = [
        `on ${machine}`,
        kind === 'embeddings' && 'embeddings',
        window && counted(window, 'token'),
        tools && 'calls tools',
        images && 'reads images',
      ];
      const state =
        running + waiting === 0
          ? badge('good', 'Ready')
          : badge('busy', `${running} running, ${waiting} waiting`);
      return li(
        'thing',
        icon('spark'),
        div('grow', strong(name), div('', small(facts.filter(Boolean).join(' · ')))),
        div(
          'row',
          isHosted && badge('plain', 'Hosted'),
          mayCall ? state : badge('plain', 'Not shared with you'),
        ),
      );
    },
  );
  return card(
    'Models',
    models === undefined && loading(error),
    models?.length === 0 &&
      para('quiet', 'Nobody shares an AI model for direct use. The chat may still have one.'),
    ul('list', rows),
    more,
  );
}

function Tools() {
  const { value, error } = useNode<ToolServers>('page/tools', { pace: 'shares' });
  const rows = value?.servers.map(({ name, tools }) =>
    li(
      '',
      div('thing', icon('tool'), div('grow', strong(name)), badge('good', 'Ready')),
      div(
        'files',
        folded(
          counted(tools.length, 'tool'),
          tools.map((tool) =>
            para(
              '',
              tool.name,
              ' ',
              tool.needsApproval && badge('plain', 'Needs approval'),
              ' ',
              small(tool.description),
            ),
          ),
        ),
      ),
    ),
  );
  return card(
    'Tools',
    value === undefined && loading(error),
    rows?.length === 0 && para('quiet', 'Nobody shares tools with you.'),
    ul('list', rows),
    value?.problems.map(failure),
  );
}
