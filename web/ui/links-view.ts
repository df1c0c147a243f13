/** The graph between names and the shared documents that mention them. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { LinksResult } from '../../apps/documents/client/index.ts';
import { drawGraph } from './parts/draw-graph.ts';
import { postToNode } from './parts/node-calls.ts';
import { button, card, failure, labelled, para, rowsTable, tag } from './parts/tags.ts';
import { AtWidth, textIn } from './parts/widgets.ts';

/** More labels would overlap. The table lists everything. */
const drawn = { namesMax: 6, filesMax: 3 };

export function LinksView() {
  const [{ result, error }, setState] = useState<{ result?: LinksResult; error?: string }>({});
  function show(text: string): void {
    postToNode<LinksResult>('page/document-links', { text, limit: 10 }).then(
      (found) => setState({ result: found }),
      ({ message }: Error) => setState({ error: message }),
    );
  }
  function onSubmit(event: SubmitEvent): void {
    event.preventDefault();
    show(textIn(new FormData(event.currentTarget as HTMLFormElement), 'name') ?? '');
  }
  const links = (result?.graphs ?? [])
    .flatMap(({ name: owner, links }) => links.map((link, rank) => ({ ...link, owner, rank })))
    .sort((a, b) => a.rank - b.rank);
  const names = [...new Set(links.map(({ name }) => name))].slice(0, drawn.namesMax);
  const pairs = links
    .filter(({ name }) => names.includes(name))
    .flatMap(({ name, owner, files }) =>
      files.slice(0, drawn.filesMax).map(({ file }) => [name, `${owner}: ${file}`] as const),
    );
  const labels = [...names, ...new Set(pairs.map(([, file]) => file))];
  const draw = (width: number) =>
    drawGraph({
      title: 'Names and the files that mention them',
      nodes: labels.map((name, at) => ({ name, isMarked: at < names.length })),
      edges: pairs.map(([name, file]) => [labels.indexOf(name), labels.indexOf(file)]),
      width,
      onChoose: (at) => at < names.length && show(names[at]!),
    });
  return card(
    'Which files mention a name?',
    tag('form')(
      { class: 'row fields', onSubmit },
      labelled('A name of a person, company or product', {
        name: 'name',
        maxLength: 100,
        placeholder: 'Leave empty for the most common names',
      }),
      tag('button')('', 'Show links'),
    ),
    failure(error),
    result?.unanswered.map(({ name, reason }) => para('quiet', `${name} is left out: ${reason}.`)),
    result !== undefined && links.length === 0 && para('quiet', 'No shared document mentions such a name.'),
    links.length > 0 && [
      h(AtWidth, { draw }),
      rowsTable(
        ['Name', 'Owner', 'Files'],
        links.map(({ name, owner, files, fileCount }) => [
          button(name, () => show(name)),
          owner,
          files.map(({ file }) => file).join(', ') +
            (fileCount > files.length ? ` and ${fileCount - files.length} more` : ''),
        ]),
      ),
    ],
  );
}
