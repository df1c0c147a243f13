/** The sidebar: the pages that the user's token allows, their conversations, and their session. */
import { h } from 'preact';
import type { Right } from '../../node/permissions/index.ts';
import type { ShownNow } from '../../server/web-api/browser/api-types.ts';
import { ChatList } from './chat/chat-list.ts';
import { mayOpen } from './choose-view.ts';
import { type IconName, icon, iconButton } from './parts/icons.ts';
import { div, small, span, strong, tag } from './parts/tags.ts';

interface SidebarProps {
  readonly now: ShownNow;
  readonly section: string;
  readonly id: string | undefined;
  onHide(): void;
  onSignOut(): void;
}

const themeKey = 'ampmesh-theme';

export function applyTheme(): void {
  document.documentElement.style.colorScheme = localStorage.getItem(themeKey) ?? '';
}

function toggleTheme(): void {
  const system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  const next = (localStorage.getItem(themeKey) ?? system) === 'dark' ? 'light' : 'dark';
  if (next === system) localStorage.removeItem(themeKey);
  else localStorage.setItem(themeKey, next);
  applyTheme();
}

export function Sidebar({ now, section, id, onHide, onSignOut }: SidebarProps) {
  const { me, node, mesh, waitingCount } = now;
  const may = (right: Right) => me.may.includes(right);
  const link = (name: string, words: string, picture?: IconName, query = '') =>
    mayOpen(now, name) &&
    tag('a')(
      { href: `#/${name}${query}`, 'aria-current': name === section && !(name === 'chat' && id) && 'page' },
      picture && icon(picture),
      span('grow', words),
      name === 'inbox' && waitingCount > 0 && span('count', waitingCount),
    );
  const isMonitor = may('watch') || !may('ask');
  return tag('header')(
    'side',
    div(
      'brand',
      icon('logo'),
      div(
        'grow',
        strong('ampmesh'),
        small(`${mesh === 'team' ? 'Your team' : `Team ${mesh}`}${isMonitor ? `, node ${node}` : ''}`),
      ),
      iconButton('menu', 'Hide the sidebar', onHide),
    ),
    tag('nav')(
      { 'aria-label': 'The mesh' },
      link('now', 'Overview', 'overview'),
      link('runs', 'Runs', 'runs'),
      link('agents', 'Agents', 'agents'),
      link('models', 'Models', 'machine'),
      link('timeline', 'Timeline', 'timeline'),
      link('memory', 'Knowledge', 'logo'),
      link('costs', 'Costs', 'costs'),
      (waitingCount > 0 || may('join') || may('approve')) && link('inbox', 'Inbox', 'inbox'),
    ),
    may('ask') &&
      tag('nav')(
        { 'aria-label': 'Ask', class: 'apart' },
        link('chat', 'New chat', 'pencil'),
        link('search', 'Explore', 'search', '?since=24h&usual=24h'),
        link('shared', 'Shared', 'folder'),
      ),
    may('ask') ? h(ChatList, { current: section === 'chat' ? id : undefined }) : div('history'),
    may('ask') &&
      tag('nav')(
        { 'aria-label': 'More', class: 'more' },
        link('assistants', 'Assistants'),
        link('access', 'Access'),
      ),
    div(
      'me',
      span({ class: 'avatar', 'aria-hidden': true }, [...me.name][0]),
      div('grow cut', me.name, may('operate') && small('operator')),
      iconButton('theme', 'Switch between light and dark', toggleTheme),
      iconButton('leave', 'Sign out', onSignOut),
    ),
  );
}
