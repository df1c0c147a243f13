/** The newest valid entry of each machine, in memory and on disk. */
import { BucketDigests } from '../../../discovery/gossip/bucket-digests.ts';
import { isSignedBy, type RecordForm, readRecordText } from '../../../discovery/signed-record.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { limits } from '../../../protocol/limits.ts';
import type { PeerCore } from '../core/index.ts';
import type { TokenService } from '../tokens/index.ts';
import { entryForm, type RosterEntry } from './roster-entry.ts';

export const rosterBucket = 'roster-1';
/** About 10,000 machines with five sources each. */
const charsMax = 64 * 2 ** 20;

export interface HeldEntry {
  readonly body: RosterEntry;
  /** The signed bytes in base64url, as they travel and are stored. */
  readonly text: string;
}

export class RosterTable {
  readonly #core: PeerCore;
  readonly #tokens: TokenService;
  readonly #entries = new Map<NodeId, HeldEntry>();
  readonly #bucket: string;
  readonly #form: RecordForm<RosterEntry>;
  #charCount = 0;
  readonly digests: BucketDigests<NodeId>;
  /** An entry was refused for lack of room. */
  isFull = false;

  constructor(core: PeerCore, tokens: TokenService, { bucket = rosterBucket, form = entryForm } = {}) {
    this.#bucket = bucket;
    this.#form = form;
    this.#core = core;
    this.#tokens = tokens;
    this.digests = new BucketDigests({
      hash: core.keys.hash,
      eachName: (visit) => {
        for (const node of this.#entries.keys()) visit(node);
      },
      describe: (node) => `${node} ${this.seqOf(node)}`,
    });

    for (const { key, value } of core.store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER)) {
      const text = String(value);
      const read = readRecordText(form, text, { keys: core.keys });
      if (read.ok) this.#set(key as NodeId, { body: read.value.body, text });
      else core.countIgnored('roster', 'bad-row');
    }
  }

  get entries(): ReadonlyMap<NodeId, HeldEntry> {
    return this.#entries;
  }

  seqOf(node: string): number {
    return this.#entries.get(node as NodeId)?.body.seq ?? -1;
  }

  /** Returns the entry if it is valid and new. */
  add(text: string): RosterEntry | 'known' | 'refused' {
    const context = { keys: this.#core.keys, memo: this.#core.decoding.records };
    const read = readRecordText(this.#form, text, context);
    if (!read.ok) return this.#refuse(read.refusal.code);

    const { body } = read.value;
    const node = body.node as NodeId;
    if (body.mesh !== this.#core.mesh || !isSignedBy(context, node, this.#form.domain, body)) {
      return this.#refuse('bad-signature');
    }
    if (!this.#isCurrent(body)) return this.#refuse('ended');
    if (body.seq <= this.seqOf(node)) return 'known';

    const growth = text.length - (this.#entries.get(node)?.text.length ?? 0);
    if (this.#charCount + growth > charsMax && node !== this.#core.self) {
      this.isFull = true;
      return this.#refuse('full');
    }

    this.#set(node, { body, text });
    this.#core.turn.persist(this.#bucket, node, text);
    return body;
  }

  /** Deletes removed and expired machines. A retired one stays, or a node that was offline would bring it back. */
  sweep(): void {
    for (const [node, { body }] of this.#entries) {
      if (this.#isCurrent(body)) continue;
      this.#set(node, undefined);
      this.#core.turn.persist(this.#bucket, node, null);
    }
  }

  /** A running machine signs again before the attachments in its entry expire. */
  #isCurrent({ node, at, isEphemeral }: RosterEntry): boolean {
    const hasExpired = isEphemeral && at + limits.attachmentLifetimeMs < this.#core.clock.nowMs();
    return !hasExpired && this.#tokens.admissions.admits(node);
  }

  #set(node: NodeId, entry: HeldEntry | undefined): void {
    this.#charCount += (entry?.text.length ?? 0) - (this.#entries.get(node)?.text.length ?? 0);
    if (entry === undefined) this.#entries.delete(node);
    else this.#entries.set(node, entry);
    this.digests.changed(node);
  }

  #refuse(reason: string): 'refused' {
    this.#core.countIgnored('roster', reason);
    return 'refused';
  }
}
