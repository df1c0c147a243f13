/** Federated search over the documents that the mesh shares. */
import { h } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { toEvidence } from '../../apps/documents/client/index.ts';
import type { Evidence } from '../../protocol/job/messages.ts';
import type { ShownSearch } from '../../server/web-api/search.ts';
import { SourcePanel } from './chat/source-panel.ts';
import { LinksView } from './links-view.ts';
import { counted } from './parts/format.ts';
import { postToNode } from './parts/node-calls.ts';
import { button, card, div, failure, folded, h1, labelled, li, para, small, tag, ul } from './parts/tags.ts';
import { Dialog, textIn } from './parts/widgets.ts';

export function SearchView({ me }: { readonly me: string | undefined }) {
  const [{ result, text = '', error, isBusy }, setState] = useState<{
    result?: ShownSearch;
    text?: string;
    error?: string;
    isBusy?: true;
  }>({});
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => field.current!.focus(), []);
  function onSubmit(event: SubmitEvent): void {
    event.preventDefault();
    const text = textIn(new FormData(event.currentTarget as HTMLFormElement), 'q') ?? '';
    setState({ isBusy: true });
    postToNode<ShownSearch>('page/search', { text }).then(
      (found) => setState({ result: found, text }),
      ({ message }: Error) => setState({ error: message }),
    );
  }
  return [
    h1('', 'Search'),
    tag('form')(
      { class: 'card row fields', role: 'search', onSubmit },
      labelled('Search all shared documents', {
        ref: field,
        name: 'q',
        type: 'search',
        required: true,
        maxLength: 2_000,
      }),
      tag('button')({ class: 'primary', disabled: isBusy }, 'Search'),
    ),
    failure(error),
    result !== undefined && h(Results, { result, text }),
    h(LinksView, {}),
    div(
      'quiet',
      folded(
        'Your technical id',
        para('said', `Somebody who shares a folder with only you may ask for this: ${me}`),
      ),
    ),
  ];
}

function Results({ result, text }: { readonly result: ShownSearch; readonly text: string }) {
  const [source, setSource] = useState<Evidence>();
  const onClose = () => setSource(undefined);
  const { asked, owners, passages, notes } = result;
  const searched =
    asked < owners
      ? `Searched the ${asked === 1 ? 'folder that fits' : `${asked} folders that fit`} your words best, out of ${owners}.`
      : `Searched ${counted(owners, 'folder')}.`;
  return card(
    'Passages',
    para({ class: 'quiet', role: 'status' }, [searched, ...notes].join(' ')),
    ul(
      'list',
      passages.map((passage) =>
        li(
          '',
          button(passage.citation, () => setSource(toEvidence(passage)), 'slight'),
          passage.isWeak && small(' Weak match'),
          passage.details.map((line) => para('quiet', line)),
          para('said', passage.text),
        ),
      ),
    ),
    source && h(Dialog, { title: source.by, onClose }, h(SourcePanel, { source, claim: text, onClose })),
  );
}
