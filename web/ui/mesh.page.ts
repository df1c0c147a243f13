/** The web UI's entry point: sign-in, the layout around all views, and routing. */

import { h, render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ShownNow } from '../api-types.ts';
import { AccessView } from './access-view.ts';
import { AgentsView, AgentView } from './agents-view.ts';
import { BoardView } from './board-view.ts';
import { ClaimView } from './claim-view.ts';
import { FlowRunView } from './flows-view.ts';
import { InboxView, useNotifications } from './inbox-view.ts';
import { JobPage } from './job/job-page.ts';
import { JobsView } from './jobs-view.ts';
import { MemoryPage } from './memory-view.ts';
import { NowView } from './overview-view.ts';
import { momentText } from './parts/format.ts';
import { callNode, postToNode, proofKey, usePolled } from './parts/node-calls.ts';
import {
  button,
  card,
  div,
  failure,
  h1,
  labelled,
  loading,
  para,
  pre,
  small,
  span,
  strong,
  tag,
} from './parts/tags.ts';
import { ActForm, Contained, textIn } from './parts/widgets.ts';
import { SearchView } from './search-view.ts';

const sections = {
  now: 'Now',
  jobs: 'Jobs',
  inbox: 'Inbox',
  search: 'Search',
  memory: 'Memory',
  agents: 'Agents',
  access: 'Access',
};
let linkError: string | undefined;

function Shell({ place }: { readonly place: string }) {
  const { value: now, error } = usePolled<ShownNow>('page/now', 1_000);
  const [path = '', query] = place.split('?');
  const [section = 'now', id] = path.split('/').filter(Boolean);
  const main = useRef<HTMLElement>(null);
  const [leaveError, setLeaveError] = useState<string>();
  useNotifications(now);
  useEffect(() => {
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [path]);
  if (now === undefined) return tag('main')('entrance', loading(error));
  const { me, waitingCount } = now;
  const links = Object.entries(sections)
    .filter(([name]) => me.may.includes('ask') || name === 'now' || name === 'inbox')
    .filter(([name]) => name !== 'access' || me.may.includes('operate'))
    .map(([name, words]) =>
      tag('a')(
        { href: `#/${name}`, 'aria-current': name === section ? 'page' : undefined },
        words,
        name === 'inbox' && waitingCount > 0 && span('count', waitingCount),
      ),
    );
  return div(
    'shell',
    tag('header')(
      'side',
      button('Skip to the content', () => main.current?.focus(), 'skip'),
      div('brand', strong('ampmesh'), small(`${now.node} in ${now.mesh}`)),
      tag('nav')('', links),
      div(
        'me',
        div('', me.name),
        small(me.may.includes('operate') ? 'operator' : `may ${me.may.join(', ')}`),
        button(
          'Sign out',
          () => void signOut().catch(({ message }: Error) => setLeaveError(`Not signed out. ${message}`)),
          'slight',
        ),
      ),
    ),
    tag('main')(
      { ref: main, tabIndex: -1 },
      failure(
        leaveError ??
          (error &&
            `${error} This page shows the state at ${momentText(now.nowMs)}. The web UI keeps trying to reconnect.`),
      ),
      h(Contained, { key: path }, chooseView(now, section, id, new URLSearchParams(query))),
    ),
  );
}

function chooseView(now: ShownNow, section: string, id: string | undefined, query: URLSearchParams) {
  if (section === 'flows' && id) return h(FlowRunView, { id });
  if (section === 'boards' && id) return h(BoardView, { name: id, task: query.get('task') });
  if (section === 'search') return h(SearchView, { me: now.me.did });
  if (section === 'access') return h(AccessView, {});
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
        labelled('Your name in the mesh (optional)', { name: 'name', autocomplete: 'username' }),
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
  const code = /^#code=(.*)/.exec(location.hash)?.[1];
  if (code !== undefined) {
    history.replaceState(null, '', '#/now');
    await enter(code).catch(({ message }: Error) => {
      linkError = message;
    });
  }
  draw();
}

addEventListener('hashchange', followAddress);
addEventListener('storage', draw);
await followAddress();
