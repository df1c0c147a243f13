/** The web UI's entry point: sign-in, and the layout around all views. */

import inter from '@fontsource-variable/inter/files/inter-latin-wght-normal.woff2';
import { h, render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { pageStyle } from '../widgets/page-style.ts';
import { chatStyle } from './chat/chat-style.ts';
import { chooseView } from './choose-view.ts';
import { consoleStyle } from './console-style.ts';
import { exploreStyle } from './explore/explore-style.ts';
import { useNotifications } from './inbox-view.ts';
import { momentText } from './parts/format.ts';
import { icon, iconButton } from './parts/icons.ts';
import { callNode, postToNode, proofKey } from './parts/node-calls.ts';
import { forgetData, readAgain, useNow } from './parts/node-data.ts';
import { button, card, div, failure, h1, labelled, loading, para, pre, span, tag } from './parts/tags.ts';
import { ActForm, Contained, textIn } from './parts/widgets.ts';
import { applyTheme, Sidebar } from './sidebar.ts';
import { nodePageStyle } from './style.ts';
import { timelineStyle } from './timeline-view.ts';

/** Below this width the sidebar covers the page, and starts closed. */
const narrow = matchMedia('(max-width: 54rem)');
let linkError: string | undefined;
let drawnProof: string | null = null;

function Shell({ place }: { readonly place: string }) {
  const { value: now, error } = useNow();
  const [path] = place.split('?');
  const main = useRef<HTMLElement>(null);
  const [leaveError, setLeaveError] = useState<string>();
  const [isSideOpen, setSideOpen] = useState(!narrow.matches);
  const sharesVersion = useRef<string>(undefined);
  useNotifications(now);
  useEffect(() => {
    if (sharesVersion.current !== undefined) readAgain('shares');
    sharesVersion.current = now?.sharesVersion;
  }, [now?.sharesVersion]);
  useEffect(() => {
    narrow.onchange = () => setSideOpen(!narrow.matches);
    if (narrow.matches) setSideOpen(false);
    if (!main.current?.contains(document.activeElement)) main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [path]);
  if (now === undefined) return tag('main')('entrance', loading(error));
  const { section, id, view } = chooseView(now, place);
  const onSignOut = () =>
    void signOut().catch(({ message }: Error) => setLeaveError(`Not signed out. ${message}`));
  const onHide = () => setSideOpen(false);
  return div(
    {
      class: `shell ${isSideOpen ? 'open' : 'closed'}`,
      onClick: ({ target }: Event) =>
        narrow.matches && (target as Element).closest('.side a, .shade') && onHide(),
    },
    button('Skip to the content', () => main.current?.focus(), 'skip'),
    iconButton('menu', 'Show the sidebar', () => setSideOpen(true), { class: 'tool show-side' }),
    now.waitingCount > 0 &&
      tag('nav')(
        { class: 'top-inbox', 'aria-label': 'Inbox' },
        tag('a')(
          { class: 'tool', href: '#/inbox', 'aria-label': `${now.waitingCount} waiting for you` },
          icon('inbox'),
          span('count', now.waitingCount),
        ),
      ),
    h(Sidebar, { now, section, id, onHide, onSignOut }),
    div('shade'),
    tag('main')(
      {
        ref: main,
        tabIndex: -1,
        class: section === 'chat' ? 'in-chat' : '',
        inert: isSideOpen && narrow.matches,
      },
      failure(
        leaveError ??
          (error &&
            `${error} This page shows the state at ${momentText(now.nowMs)}. The web UI keeps trying to reconnect.`),
      ),
      h(Contained, { key: path }, view),
    ),
  );
}

function Entrance() {
  async function onSend(_pressed: string, fields: FormData): Promise<void> {
    const authorization = `Bearer ${encodeURI(textIn(fields, 'token') ?? '')}`;
    const { code } = await postToNode<{ code: string }>(
      'page/links',
      { name: textIn(fields, 'name') },
      { authorization },
    );
    await enter(code);
    draw();
  }
  return tag('main')(
    'entrance',
    h1('', 'ampmesh'),
    failure(linkError),
    card(
      'Sign in with a link',
      para('', 'Run this on the node’s machine to get a link:'),
      pre('', 'ampmesh open'),
    ),
    card(
      'Or with a token',
      h(
        ActForm,
        { buttons: { enter: 'Sign in' }, onSend },
        labelled('Your name (optional)', { name: 'name', autocomplete: 'username' }),
        labelled('The operator’s key, or a token that you were given', {
          name: 'token',
          type: 'password',
          required: true,
          autocomplete: 'current-password',
        }),
      ),
    ),
  );
}

async function enter(code: string): Promise<void> {
  localStorage.setItem(proofKey, (await postToNode<{ proof: string }>('page/session', { code })).proof);
  linkError = undefined;
}

async function signOut(): Promise<void> {
  await callNode('page/session', { method: 'DELETE' });
  localStorage.removeItem(proofKey);
  // No draft stays for the next person.
  sessionStorage.clear();
  location.reload();
}

function draw(): void {
  const proof = localStorage.getItem(proofKey);
  if (proof !== drawnProof) forgetData();
  drawnProof = proof;
  render(
    proof === null ? h(Entrance, null) : h(Shell, { key: proof, place: location.hash.slice(1) }),
    document.getElementById('page')!,
  );
}

async function followAddress(): Promise<void> {
  const [, code, page = ''] = /^#code=([^&]*)(?:&page=([\w/-]+))?/.exec(location.hash) ?? [];
  if (code !== undefined) {
    history.replaceState(null, '', `#/${page}`);
    await enter(code).catch(({ message }: Error) => {
      linkError = message;
    });
  }
  draw();
}

/*! Inter: Copyright 2016 The Inter Project Authors. SIL Open Font License 1.1, https://openfontlicense.org */
document.fonts.add(new FontFace('Inter', inter, { weight: '100 900' }));
document.head.appendChild(document.createElement('style')).textContent =
  pageStyle + nodePageStyle + chatStyle + exploreStyle + timelineStyle + consoleStyle;
applyTheme();
addEventListener('hashchange', followAddress);
addEventListener('storage', draw);
await followAddress();
