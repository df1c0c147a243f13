import { expect, test } from 'vitest';
import type { Did } from '../../protocol/brand.ts';
import { agentAccess, operatorAccess } from './access.ts';
import { type Addressed, maySeeEvent, maySeeMessage, type Viewer } from './visible.ts';

const isMember = () => false;
const viewers: Record<string, Viewer> = {
  token: { access: { name: 'asker', may: ['ask'] }, isMember },
  ann: { access: { name: 'asker', may: ['ask'] }, agent: 'ann' as Did, isMember },
  member: { access: agentAccess, agent: 'member' as Did, isMember: (space) => space === 'team' },
  voter: { access: agentAccess, agent: 'voter' as Did, isMember, takesPart: (vote) => vote === 'v1' },
  operator: { access: operatorAccess, isMember },
};
const all = Object.keys(viewers).join(' ');
const listViewers = (sees: (viewer: Viewer) => boolean) =>
  Object.keys(viewers)
    .filter((name) => sees(viewers[name]!))
    .join(' ');

test.each([
  [{ kind: 'agent-joined' }, all],
  [{ kind: 'broadcast-sent', from: 'bo' }, 'member voter operator'],
  [{ kind: 'broadcast-sent', from: 'ann' }, 'ann member voter operator'],
  [{ kind: 'members', space: 'team', agent: 'ann' }, 'member operator'],
  [{ kind: 'members', space: 'commons' }, all],
  [{ kind: 'members' }, 'operator'],
  [{ kind: 'decided', space: 'v1', decision: 'v1' }, 'voter operator'],
  [{ kind: 'decided', space: 'team', decision: 'v1' }, 'member operator'],
  [{ kind: 'dead-letter', to: 'ann' }, 'ann operator'],
  [{ kind: 'capability', agent: 'bo', audience: 'mesh' }, all],
  [{ kind: 'capability', agent: 'ann' }, 'ann operator'],
  [{ kind: 'capability', agent: 'bo', audience: ['ann', 'team'] }, 'ann member operator'],
  [{ kind: 'token', agent: 'ann' }, 'operator'],
  [{ kind: 'toString', agent: 'ann' }, 'operator'],
])('the event %j is for: %s', (event, names) => {
  expect(listViewers((viewer) => maySeeEvent(viewer, event))).toBe(names);
});

test.each<[Addressed, string]>([
  [{ from: 'bo', to: 'ann', space: 'team' }, 'ann operator'],
  [{ from: 'ann', to: 'bo' }, 'ann operator'],
  [{ from: 'bo', to: null }, 'operator'],
  [{ from: 'bo', to: { capability: 'paints' } }, 'operator'],
  [{ from: 'bo', to: { space: 'team' } }, 'member operator'],
  [{ from: 'bo', type: 'broadcast', space: 'team' }, 'member operator'],
  [{ from: 'bo', type: 'broadcast' }, 'member voter operator'],
  [{ from: 'bo', type: 'progress' }, all],
])('the message %j is for: %s', (message, names) => {
  expect(listViewers((viewer) => maySeeMessage(viewer, message))).toBe(names);
});
