/**
 * The machines that have a copy of another node's key. Such a machine stays out of the mesh, and hands a notice to a
 * member instead. The notice is signed with the copied key, so no node can accuse another.
 */
import * as z from 'zod';
import { isSignedBy, type RecordForm, readRecordText } from '../../../discovery/signed-record.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import { limits } from '../../../protocol/limits.ts';
import * as f from '../../../protocol/message-fields.ts';
import { encodePacket } from '../core/index.ts';
import type { RosterComponents } from './roster-components.ts';

const noticeSchema = z.strictObject({
  record: z.literal('copy'),
  node: f.did,
  /** Tells the copies of one node apart. */
  id: z.string().regex(/^\w{1,32}$/),
  /** The copy's host name. */
  name: z.string().regex(/^[\w.-]{1,64}$/),
  at: f.unixMs,
  /** The copy has got a key of its own, or was uninstalled. */
  hasEnded: z.boolean(),
  sig: z.string().regex(/^[\w-]{86}$/),
});
export type CopyNotice = z.infer<typeof noticeSchema>;

export const copyForm: RecordForm<CopyNotice> = { domain: 'amp/1/copy', schema: noticeSchema, bytesMax: 512 };

const bucket = 'copy-notices-1';
/** A copy that stays silent for this long has been switched off. A running copy's service reports it twice a minute. */
const lifeMs = 600_000;
const renewalMs = lifeMs / 4;
/** One packet holds them, and one key cannot crowd out the notices about another. */
const copiesPerNodeMax = 100;

export class CopyNotices {
  readonly #parts: Pick<RosterComponents, 'core' | 'tokens'>;
  readonly #held = new CompactMap<string, { readonly body: CopyNotice; readonly text: string }>();

  constructor(parts: Pick<RosterComponents, 'core' | 'tokens'>) {
    this.#parts = parts;
    for (const { key, value } of parts.core.store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER)) {
      const read = readRecordText(copyForm, value, parts.core);
      if (read.ok) this.#held.set(key, { body: read.value.body, text: String(value) });
    }
  }

  list(): CopyNotice[] {
    return [...this.#held.values()]
      .map(({ body }) => body)
      .filter((notice) => !notice.hasEnded && this.#isCurrent(notice));
  }

  /** Takes a notice from the copy itself, and tells the mesh. */
  report(text: string): void {
    const { publications, topics } = this.#parts.core;
    if (this.#add(text) === 'new') {
      publications.publish(topics.presence, {
        packet: 'machine',
        machine: 'roster',
        body: { copies: [text] },
      });
    }
  }

  /** Takes notices from another node. Returns whether all are valid. */
  receive(texts: readonly unknown[]): boolean {
    return texts.length <= copiesPerNodeMax && !texts.map((text) => this.#add(text)).includes('refused');
  }

  greet(node: NodeId): void {
    for (const own of Map.groupBy(this.#held.values(), ({ body }) => body.node).values()) {
      const body = { copies: own.map(({ text }) => text) };
      this.#parts.core.transport.send(node, encodePacket({ packet: 'machine', machine: 'roster', body }));
    }
  }

  sweep(): void {
    for (const [key, { body }] of [...this.#held]) {
      if (this.#isCurrent(body)) continue;
      this.#held.delete(key);
      this.#parts.core.turn.persist(bucket, key, null);
    }
  }

  #add(text: unknown): 'new' | 'known' | 'refused' {
    const { core } = this.#parts;
    const read = readRecordText(copyForm, text, core);
    if (!read.ok) return 'refused';
    const { body } = read.value;
    if (!this.#isCurrent(body) || !isSignedBy(core, body.node as NodeId, copyForm.domain, body)) {
      return 'refused';
    }

    const key = `${body.node} ${body.id}`;
    const known = this.#held.get(key)?.body;
    if (known === undefined) {
      const siblings = [...this.#held.values()].filter((notice) => notice.body.node === body.node);
      if (siblings.length >= copiesPerNodeMax) return 'refused';
    } else if (body.at <= known.at + (body.hasEnded === known.hasEnded ? renewalMs : 0)) return 'known';

    this.#held.set(key, { body, text: String(text) });
    core.turn.persist(bucket, key, String(text));
    return 'new';
  }

  #isCurrent({ node, at }: CopyNotice): boolean {
    const ageMs = this.#parts.core.clock.nowMs() - at;
    return ageMs < lifeMs && ageMs > -limits.clockSkewMs && this.#parts.tokens.admissions.admits(node);
  }
}
