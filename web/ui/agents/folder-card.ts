/** The operator's card for editing, starting and stopping the agents in the node's agent folder. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { ShownFile, ShownFiles } from '../../../server/web-api/browser/api-types.ts';
import { postToNode } from '../parts/node-calls.ts';
import { useNode } from '../parts/node-data.ts';
import { badge, button, card, div, labelled, li, loading, para, pre, strong, ul } from '../parts/tags.ts';
import { ActForm, Dialog, textIn } from '../parts/widgets.ts';

const title = 'Agents from files';
const example =
  'can: Writes requirements for web products\nmodel: { url: http://127.0.0.1:11434/v1, name: qwen3 }\n';
const tones = { running: 'good', starting: 'busy', stopped: 'plain' } as const;
const order = (name: string, body: object) => postToNode(`page/files/${encodeURIComponent(name)}`, body);

export function FolderCard() {
  const { value, error } = useNode<ShownFiles>('page/files');
  const [edited, setEdited] = useState<Partial<ShownFile>>();
  if (value === undefined) return card(title, loading(error));
  if (value.folder === undefined) {
    return card(
      title,
      para('quiet', 'To write, start and stop agents here, give the node a folder for their files:'),
      pre('', 'ampmesh node --agent-folder ./agents'),
    );
  }

  async function save(_pressed: string, fields: FormData): Promise<void> {
    const name = edited?.name ?? `${textIn(fields, 'name')?.replace(/\.ya?ml$/, '') ?? ''}.yaml`;
    await order(name, { do: 'save', text: fields.get('text'), before: edited?.text });
    setEdited(undefined);
  }

  const drawFile = (file: ShownFile) =>
    li(
      { key: file.name },
      div(
        'row',
        div('grow', strong(file.name), ' ', badge(tones[file.state], file.state)),
        button('Edit', () => setEdited(file)),
        h(ActForm, {
          isQuiet: true,
          buttons: file.state === 'stopped' ? { start: 'Start' } : { stop: 'Stop' },
          onSend: (pressed) => order(file.name, { do: pressed }),
        }),
      ),
      file.log.length > 0 && pre('', file.log.join('\n')),
    );
  return card(
    title,
    para('quiet', `In ${value.folder}. Starting an agent runs the commands in its file as the node’s user.`),
    ul('list', value.files.map(drawFile)),
    para(
      '',
      button('New agent', () => setEdited({})),
    ),
    edited &&
      h(
        Dialog,
        { title: edited.name ?? 'New agent', onClose: () => setEdited(undefined) },
        h(
          ActForm,
          { buttons: { save: 'Save' }, onSend: save },
          edited.name === undefined && labelled('Name', { name: 'name', required: true }),
          labelled('Agent file', {
            name: 'text',
            rows: 14,
            class: 'code',
            spellcheck: false,
            defaultValue: edited.text ?? example,
          }),
          edited.state === 'running' &&
            para(
              'quiet',
              'The new version runs as a canary beside the current one. Stop and start the agent to switch at once.',
            ),
        ),
      ),
  );
}
