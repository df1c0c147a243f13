/** The passages of shared documents that match the search box. */
import { h } from 'preact';
import { toEvidence } from '../../../apps/documents/client/index.ts';
import { SourcePanel } from '../chat/source-panel.ts';
import { counted } from '../parts/format.ts';
import { button, card, li, loading, para, small, ul } from '../parts/tags.ts';
import { Dialog } from '../parts/widgets.ts';
import { useSources } from './source-calls.ts';
import { goTo, noRecord, type View } from './view.ts';

/** Beside logs, weak matches would only be noise. */
export function DocumentsPane({ view, showsWeak }: { readonly view: View; readonly showsWeak: boolean }) {
  const { q: text = '', on } = view;
  const { value: result, error } = useSources('documents', { text, on });
  if (result === undefined) return card('Passages', loading(error));

  const { asked, owners, notes } = result;
  const passages = result.passages.filter(({ isWeak }) => showsWeak || !isWeak);
  const open = passages.find(({ citation }, position) => `${position} ${citation}` === view.passage);
  const onClose = () => goTo({ ...view, ...noRecord });
  const searched =
    asked < owners
      ? `Searched the ${asked === 1 ? 'folder that fits' : `${asked} folders that fit`} your words best, out of ${owners}.`
      : `Searched ${counted(owners, 'folder')}.`;

  return card(
    'Passages',
    para({ class: 'quiet', role: 'status' }, [searched, ...notes].join(' ')),
    ul(
      'list',
      passages.map((passage, position) =>
        li(
          '',
          button(
            passage.citation,
            () => goTo({ ...view, passage: `${position} ${passage.citation}` }),
            'slight',
          ),
          passage.isWeak && small(' Weak match'),
          passage.details.map((line) => para('quiet', line)),
          para('said', passage.text),
        ),
      ),
    ),
    open &&
      h(
        Dialog,
        { title: open.name, onClose },
        h(SourcePanel, { source: toEvidence(open), claim: text, onClose }),
      ),
  );
}
