import { describe, expect, test } from 'vitest';
import type { Did } from '../brand.ts';
import type { Attachment } from '../records.ts';
import type { Verified } from '../signing/signing.ts';
import { AttachmentRegistry } from './registry.ts';

const agent = 'agent' as Did;

function attachment(seq: number, rest: Partial<Attachment> = {}): Verified<Attachment> {
  return {
    record: 'attachment',
    mesh: 'm',
    agent,
    node: `node-${seq}`,
    epoch: '',
    sessionKey: `key-${seq}`,
    scopes: ['envelopes'],
    seq,
    at: seq,
    expiresAt: 1_000,
    sig: `sig-${seq}`,
    ...rest,
  } as Attachment as Verified<Attachment>;
}

describe('the attachment registry', () => {
  test('the highest sequence number says where an agent is, and an old attachment never comes back', () => {
    const registry = new AttachmentRegistry();
    expect(registry.step({ type: 'attachment-seen', attachment: attachment(2), atMs: 0 })).toMatchObject([
      { type: 'agent-located', node: 'node-2' },
    ]);
    expect(registry.step({ type: 'attachment-seen', attachment: attachment(1), atMs: 0 })).toEqual([
      { type: 'ignored', reason: 'not-newer' },
    ]);
    expect(registry.locate(agent)?.node).toBe('node-2');
    expect(registry.list().map((entry) => entry.node)).toEqual(['node-2']);
  });

  test('a signature under an earlier attachment stays valid until that attachment expires', () => {
    const registry = new AttachmentRegistry();
    for (const seq of [3, 1, 2]) {
      registry.step({ type: 'attachment-seen', attachment: attachment(seq), atMs: 0 });
    }
    for (const seq of [1, 2, 3]) {
      expect(registry.authorize(agent, `key-${seq}` as Did, 'envelopes')?.seq).toBe(seq);
    }
    expect(registry.history(agent).map((entry) => entry.seq)).toEqual([3, 2, 1]);
    registry.step({ type: 'attachment-seen', attachment: attachment(4, { expiresAt: 9_000 }), atMs: 1_000 });
    expect(registry.authorize(agent, 'key-1' as Did, 'envelopes')).toBeUndefined();
  });

  test('a key without the scope, or of another agent, signs nothing', () => {
    const registry = new AttachmentRegistry();
    registry.step({ type: 'attachment-seen', attachment: attachment(1), atMs: 0 });
    expect(registry.authorize(agent, 'key-1' as Did, 'votes')).toBeUndefined();
    expect(registry.authorize('other' as Did, 'key-1' as Did, 'envelopes')).toBeUndefined();
  });

  test('remembers a bounded number of earlier attachments', () => {
    const registry = new AttachmentRegistry();
    for (let seq = 1; seq <= 100; seq++) {
      registry.step({ type: 'attachment-seen', attachment: attachment(seq), atMs: 0 });
    }
    expect(registry.history(agent).length).toBeLessThanOrEqual(9);
  });

  test('what has expired is forgotten', () => {
    const registry = new AttachmentRegistry();
    registry.step({ type: 'attachment-seen', attachment: attachment(1), atMs: 0 });
    expect(registry.step({ type: 'swept', atMs: 1_000 })).toEqual([{ type: 'agent-lost', agent }]);
    expect(registry.locate(agent)).toBeUndefined();
  });
});
