/** Federated search over the documents that the mesh shares. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { ShownSearch } from '../../server/web-api/search.ts';
import { LinksView } from './links-view.ts';
import { postToNode } from './parts/node-calls.ts';
import { card, failure, h1, labelled, li, para, small, strong, tag, ul } from './parts/tags.ts';
import { textIn } from './parts/widgets.ts';

export function SearchView({ me }: { readonly me: string | undefined }) {
  const [{ result, error, isBusy }, setState] = useState<{
    result?: ShownSearch;
    error?: string;
    isBusy?: true;
  }>({});
  function onSubmit(event: SubmitEvent): void {
    event.preventDefault();
    const text = textIn(new FormData(event.currentTarget as HTMLFormElement), 'q') ?? '';
    setState({ isBusy: true });
    postToNode<ShownSearch>('page/search', { text }).then(
      (found) => setState({ result: found }),
      ({ message }: Error) => setState({ error: message }),
    );
  }
  return [
    h1('', 'Search'),
    tag('form')(
      { class: 'card row fields', role: 'search', onSubmit },
      labelled('Search all shared documents', {
        name: 'q',
        type: 'search',
        required: true,
        maxLength: 2_000,
      }),
      tag('button')({ class: 'primary', disabled: isBusy }, 'Search'),
    ),
    failure(error),
    result !== undefined && h(Results, { result }),
    h(LinksView, {}),
    para('quiet', `The files stay with their owners. To share with only you, an owner needs your DID: ${me}`),
  ];
}

function Results({ result }: { readonly result: ShownSearch }) {
  return card(
    'Passages',
    para(
      { class: 'quiet', role: 'status' },
      [`Asked ${result.asked} of ${result.owners} owners.`, ...result.notes].join(' '),
    ),
    ul(
      'list',
      result.passages.map((passage) =>
        li(
          '',
          strong(passage.citation),
          ' ',
          small(`score ${passage.score.toFixed(2)}${passage.isWeak ? ' (weak match)' : ''}`),
          passage.details.map((line) => para('quiet', line)),
          para('said', passage.text),
        ),
      ),
    ),
  );
}
