import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { Did } from '../../protocol/brand.ts';
import {
  agentAccess,
  authorize,
  maySeeEvent,
  maySeeMessage,
  operatorAccess,
  type Right,
  type Viewer,
} from './index.ts';
import { fillPermissionsDoc } from './permissions-doc.ts';

const ann = 'did:key:ann' as Did;
const viewer = (access = agentAccess, spaces: readonly string[] = []): Viewer => ({
  access,
  agent: ann,
  isMember: (space) => spaces.includes(space),
});

test('the permissions table in the docs matches the node; run "npm run schema" after a change', () => {
  const page = readFileSync(new URL('../../docs/reference/permissions.md', import.meta.url), 'utf8');
  expect(fillPermissionsDoc(page)).toBe(page);
});

describe('a request', () => {
  test('that is not in the table is rejected for every token', () => {
    expect(authorize(operatorAccess, 'GET /secrets').ok).toBe(false);
    expect(authorize(operatorAccess, 'toString').ok).toBe(false);
    expect(authorize(operatorAccess, 'say welcome').ok).toBe(false);
  });

  test('gets exactly what the table grants to its permission', () => {
    const opened = (may: Right) =>
      ['GET /agents', 'GET /status', 'POST /approvals/:id', 'GET /mail', 'say bid'].filter(
        (operation) => authorize({ name: may, may: [may] }, operation).ok,
      );
    expect(opened('ask')).toEqual(['GET /agents']);
    expect(opened('join')).toEqual(['GET /agents', 'say bid']);
    expect(opened('watch')).toEqual(['GET /status']);
    expect(opened('approve')).toEqual(['POST /approvals/:id']);
    expect(opened('operate')).toHaveLength(5);
  });

  test('is told whether it lacks a permission or a membership', () => {
    expect(authorize(agentAccess, 'GET /mail')).toMatchObject({ refusal: { code: 'AMP-1212' } });
    expect(authorize(agentAccess, 'say claim', () => 'stranger')).toMatchObject({
      refusal: { code: 'AMP-1401' },
    });
    expect(authorize(agentAccess, 'say scope', () => 'member')).toMatchObject({
      refusal: { code: 'AMP-1404' },
    });
  });
});

describe('an agent sees', () => {
  test('messages from it and to it, but none between others', () => {
    const message = { from: 'did:key:ben', to: 'did:key:cat' };
    expect(maySeeMessage(viewer(), message)).toBe(false);
    expect(maySeeMessage(viewer(), { ...message, to: ann })).toBe(true);
    expect(maySeeMessage(viewer(), { ...message, from: ann })).toBe(true);
    expect(maySeeMessage(viewer(operatorAccess), message)).toBe(true);
  });

  test('a message addressed by capability only if it matched', () => {
    const call = { from: 'did:key:ben', to: { capability: 'paints' } };
    expect(maySeeMessage(viewer(), call)).toBe(false);
    expect(maySeeMessage(viewer(), call, true)).toBe(true);
  });

  test('the messages of a space of which it is a member, however they are addressed', () => {
    for (const said of [
      { from: 'did:key:ben', space: 's1' },
      { from: 'did:key:ben', to: { space: 's1' } },
    ]) {
      expect(maySeeMessage(viewer(), said)).toBe(false);
      expect(maySeeMessage(viewer(agentAccess, ['s1']), said)).toBe(true);
    }
  });

  test('events of the commons, of its spaces and about itself, but no unclassified kinds', () => {
    const sees = (event: { kind: string; [fact: string]: unknown }) =>
      maySeeEvent(viewer(agentAccess, ['s1']), event);
    expect(sees({ kind: 'agent-joined' })).toBe(true);
    expect(sees({ kind: 'space-entry', space: 's1' })).toBe(true);
    expect(sees({ kind: 'space-entry', space: 's2' })).toBe(false);
    expect(sees({ kind: 'capability', agent: 'did:key:ben', audience: ['s2'] })).toBe(false);
    expect(sees({ kind: 'capability', agent: 'did:key:ben', audience: 'mesh' })).toBe(true);
    expect(sees({ kind: 'approval-asked', from: 'did:key:ben' })).toBe(false);
    expect(sees({ kind: 'approval-asked', from: ann })).toBe(true);
    expect(sees({ kind: 'of-tomorrow', agent: ann })).toBe(false);
  });
});
