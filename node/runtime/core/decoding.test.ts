import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../protocol/brand.ts';
import { utf8 } from '../../../protocol/bytes.ts';
import { type Attachment, recordDomains } from '../../../protocol/records.ts';
import { signObject } from '../../../protocol/signing/signing.ts';
import { createSharedDecoding } from '../../../sim/peers/shared-decoding.ts';
import {
  createSimDisk,
  createSimKeyRegistry,
  createSimKeys,
  createSimRng,
} from '../../../sim/shell/index.ts';
import { createDecoding } from './decoding.ts';

const keys = createSimKeys({
  registry: createSimKeyRegistry(),
  rng: createSimRng(1),
  store: createSimDisk().open(),
});

function attach(): Attachment {
  const agent = keys.create();
  const node = keys.create() as string as NodeId;
  return signObject(keys, agent, recordDomains.attachment, {
    record: 'attachment' as const,
    mesh: 'm',
    agent,
    node,
    epoch: '00'.repeat(16),
    sessionKey: agent,
    scopes: ['envelopes' as const],
    seq: 1,
    at: 1,
    expiresAt: 2,
  });
}

describe.each([
  ['of one node', createDecoding],
  ['shared by all peers of a simulated world', createSharedDecoding],
])('a decoder %s', (_, create) => {
  it('rejects an attachment that copies the signature of an earlier one', () => {
    const decoding = create();
    const honest = attach();
    expect(decoding.isAttachmentSigned(honest, keys)).toBe(true);
    expect(decoding.isAttachmentSigned(honest, keys)).toBe(true);
    expect(decoding.isAttachmentSigned({ ...honest, node: attach().node }, keys)).toBe(false);
  });

  const packetOf = (...attachments: unknown[]) =>
    utf8(JSON.stringify({ packet: 'attachments', attachments }));

  it('recognises a known attachment in any packet, and reuses one object for it', () => {
    const decoding = create();
    const honest = attach();
    const stranger = attach();
    const first = decoding.readPacket(packetOf(honest));
    if (!first.ok || first.value.packet !== 'attachments') throw new Error('not read');
    const [kept] = first.value.attachments;
    expect(decoding.isAttachmentSigned(kept!, keys)).toBe(true);
    const again = decoding.readPacket(packetOf(stranger, honest, stranger));
    expect(again).toEqual({
      ok: true,
      value: { packet: 'attachments', attachments: [stranger, honest, stranger] },
    });
    expect(again.ok && again.value.packet === 'attachments' && again.value.attachments[1]).toBe(kept);
  });

  it('validates an attachment that differs from the one whose signature it has', () => {
    const decoding = create();
    const honest = attach();
    expect(decoding.isAttachmentSigned(honest, keys)).toBe(true);
    for (const other of [
      { ...honest, scopes: 'envelopes' },
      { ...honest, scopes: [] },
      { ...honest, scopes: [['envelopes']] },
      { ...honest, more: 1 },
      { ...honest, seq: '1' },
      (({ seq: _, ...rest }) => rest)(honest),
      (({ seq: _, ...rest }) => ({ ...rest, extra: 1 }))(honest),
    ]) {
      const fresh = create().readPacket(packetOf(honest, other));
      const informed = decoding.readPacket(packetOf(honest, other));
      expect(informed).toEqual(fresh);
      if (informed.ok && informed.value.packet === 'attachments') {
        expect(decoding.isAttachmentSigned(informed.value.attachments[1]!, keys)).toBe(false);
      }
    }
    for (const value of [null, 'x', 7, [], { sig: honest.sig }]) {
      expect(decoding.attachments.recall(value)).toBeUndefined();
    }
  });

  it('validates the packet around known attachments as strictly as around new ones', () => {
    const decoding = create();
    const honest = attach();
    expect(decoding.isAttachmentSigned(honest, keys)).toBe(true);
    for (const packet of [
      { packet: 'machine', machine: 'm', attachments: [honest] },
      { packet: 'attachments', attachments: [honest, null] },
      { packet: 'attachments', attachments: Array.from({ length: 65 }, () => honest) },
    ]) {
      const bytes = () => utf8(JSON.stringify(packet));
      const informed = decoding.readPacket(bytes());
      expect(informed.ok).toBe(false);
      expect(informed).toEqual(create().readPacket(bytes()));
    }
  });

  it('decodes equal bytes to equal packets', () => {
    const decoding = create();
    const bytes = () => utf8('{"packet":"attachments","attachments":[]}');
    const one = bytes();
    expect(decoding.readPacket(one)).toEqual(decoding.readPacket(bytes()));
    expect(decoding.readPacket(one)).toEqual(decoding.readPacket(one));
  });
});
