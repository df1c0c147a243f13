/** The web UI's entry point: sign-in, the layout around all views, and routing. */

import inter from '@fontsource-variable/inter/files/inter-latin-wght-normal.woff2';
import { h, render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ShownNow } from '../../server/web-api/browser/api-types.ts';
import { pageStyle } from '../widgets/page-style.ts';
import { AccessView } from './access-view.ts';
import { AgentsView, AgentView } from './agents-view.ts';
import { AssistantsView } from './assistants-view.ts';
import { BoardView } from './board-view.ts';
import { chatStyle } from './chat/chat-style.ts';
import { ChatView, NewChat } from './chat/chat-view.ts';
import { ClaimView } from './claim-view.ts';
import { ExplorePage } from './explore/explore-page.ts';
import { exploreStyle } from './explore/explore-style.ts';
import { FlowRunView } from './flows-view.ts';
import { InboxView, useNotifications } from './inbox-view.ts';
import { JobPage } from './job/job-page.ts';
import { JobsView } from './jobs-view.ts';
import { MemoryPage } from './memory-view.ts';
import { NowView } from './overview-view.ts';
import { momentText } from './parts/format.ts';
import { iconButton } from './parts/icons.ts';
import { callNode, postToNode, proofKey, usePolled } from './parts/node-calls.ts';
import { button, card, div, failure, h1, labelled, loading, para, pre, tag } from './parts/tags.ts';
import { ActForm, Contained, textIn } from './parts/widgets.ts';
import { SharedView } from './shared-view.ts';
import { applyTheme, pageRights, Sidebar } from './sidebar.ts';
import { StartView } from './start-page.ts';
import { nodePageStyle } from './style.ts';
import { SwarmPage } from './swarm/swarm-page.ts';
import { TimelineView, timelineStyle } from './timeline-view.ts';

/** Below this width the sidebar covers the page, and starts closed. */
const narrow = matchMedia('(max-width: 54rem)');
let linkError: string | undefined;

function Shell({ place }: { readonly place: string }) {
  const { value: now, error } = usePolled<ShownNow>('page/now', 1_000);
  const [path = '', query] = place.split('?');
  const [named, id] = path.split('/').filter(Boolean);
  const main = useRef<HTMLElement>(null);
  const [leaveError, setLeaveError] = useState<string>();
  const [isSideOpen, setSideOpen] = useState(!narrow.matches);
  useNotifications(now);
  useEffect(() => {
    narrow.onchange = () => setSideOpen(!narrow.matches);
    if (narrow.matches) setSideOpen(false);
    if (!main.current?.contains(document.activeElement)) main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [path]);
  if (now === undefined) return tag('main')('entrance', loading(error));
  const mayOpen = (name: string) => pageRights[name] === undefined || now.me.may.includes(pageRights[name]);
  const section = [named ?? 'start', 'chat', 'now'].find(mayOpen)!;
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
      h(
        Contained,
        { key: path },
        chooseView(now, section, section === named ? id : undefined, new URLSearchParams(query)),
      ),
    ),
  );
}

function chooseView(now: ShownNow, section: string, id: string | undefined, query: URLSearchParams) {
  if (section === 'start') return h(StartView, null);
  if (section === 'chat') return id ? h(ChatView, { now, id }) : h(NewChat, { now });
  if (section === 'shared') return h(SharedView, { now });
  if ((section === 'flows' || section === 'calls') && id) return h(FlowRunView, { id, of: section });
  if (section === 'boards' && id) return h(BoardView, { name: id, task: query.get('task') });
  if (section === 'swarms' && id) return h(SwarmPage, { now, id });
  if (section === 'search') return h(ExplorePage, { query, me: now.me.did });
  if (section === 'assistants') return h(AssistantsView, {});
  if (section === 'access') return h(AccessView, {});
  if (section === 'timeline') return h(TimelineView, { now, topic: id && decodeURIComponent(id) });
  if (section === 'inbox') return h(InboxView, { now });
  if (section === 'jobs') return id ? h(JobPage, { now, id }) : h(JobsView, { now });
  if (section === 'agents')
    return id ? h(AgentView, { now, did: id }) : h(AgentsView, { now, node: query.get('node') });
  if (section !== 'memory') return h(NowView, { now });
  const [space, claim] = [id ?? 'commons', query.get('claim')];
  return claim === null
    ? h(MemoryPage, { space, text: query.get('q') ?? '' })
    : h(ClaimView, { key: claim, space, id: claim, me: now.me.did });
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
  pageStyle + nodePageStyle + chatStyle + exploreStyle + timelineStyle;
applyTheme();
addEventListener('hashchange', followAddress);
addEventListener('storage', draw);
await followAddress();
