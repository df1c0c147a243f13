/** The sealed texts, erasures and expiry times of all spaces in the node's store. A write is visible before its commit. */
import { spaceRange } from '../../../../crdt/replica/index.ts';
import { erasureBucket, type TextRows, textBucket } from '../../../../crdt/texts/index.ts';
import type { SpaceId } from '../../../../protocol/brand.ts';
import type { StoreValue } from '../../../../protocol/ports.ts';
import type { PeerCore } from '../../core/index.ts';

/** The entity of each text that expires, by `<time>/<space>/<seal>`. */
const expiryBucket = 'claim-expiry-1';
const timeDigits = 16;

export interface Expiry {
  readonly key: string;
  readonly atMs: number;
  readonly space: SpaceId;
  readonly seal: string;
  readonly entity: string;
}

export class StoredTexts {
  /** Called when a text with an expiry time has been committed. */
  onExpiry: ((atMs: number) => void) | undefined;
  readonly #core: PeerCore;
  /** By `<bucket> <key>`. */
  readonly #uncommitted = new Map<string, StoreValue | null>();

  constructor(core: PeerCore) {
    this.#core = core;
  }

  rowsOf(space: SpaceId): TextRows {
    return {
      get: (name) => this.#get(textBucket, `${space}/${name}`) as Uint8Array | undefined,
      names: (prefix) => this.#listTexts(`${space}/${prefix}`).map((key) => key.slice(space.length + 1)),
      delete: (name) => this.#write(textBucket, `${space}/${name}`, null),
      put: ({ name, expiresAt }, entity, text) => {
        this.#write(textBucket, `${space}/${name}`, text);
        if (expiresAt === undefined) return;

        const key = `${String(expiresAt).padStart(timeDigits, '0')}/${space}/${name}`;
        this.#core.turn.persist(expiryBucket, key, JSON.stringify(entity));
        this.#core.turn.afterCommit(() => this.onExpiry?.(expiresAt));
      },
    };
  }

  isErased(space: SpaceId, entity: string): boolean {
    return this.#get(erasureBucket, `${space}/${entity}`) !== undefined;
  }

  markErased(space: SpaceId, entity: string): void {
    this.#write(erasureBucket, `${space}/${entity}`, '');
  }

  /** The committed erasures. */
  listErased(space: SpaceId): string[] {
    const rows = this.#core.store.scan(erasureBucket, ...spaceRange(space), Number.MAX_SAFE_INTEGER);
    return rows.map(({ key }) => key.slice(space.length + 1));
  }

  /** The committed texts that expire first. */
  listExpiries(limit: number): Expiry[] {
    return this.#core.store.scan(expiryBucket, '', '', limit).map(({ key, value }) => {
      const [time, space, seal] = key.split('/') as [string, SpaceId, string];
      return { key, atMs: Number(time), space, seal, entity: JSON.parse(value as string) as string };
    });
  }

  dropExpiry({ key }: Expiry): void {
    this.#core.turn.persist(expiryBucket, key, null);
  }

  #listTexts(prefix: string): string[] {
    const committed = this.#core.store.scan(textBucket, prefix, `${prefix}~`, Number.MAX_SAFE_INTEGER);
    const fresh = [...this.#uncommitted.keys()].filter((name) => name.startsWith(`${textBucket} ${prefix}`));
    return [...committed.map(({ key }) => key), ...fresh.map((name) => name.slice(textBucket.length + 1))];
  }

  #get(bucket: string, key: string): StoreValue | undefined {
    const fresh = this.#uncommitted.get(`${bucket} ${key}`);
    return fresh === undefined ? this.#core.store.get(bucket, key) : (fresh ?? undefined);
  }

  #write(bucket: string, key: string, value: StoreValue | null): void {
    const name = `${bucket} ${key}`;
    this.#uncommitted.set(name, value);
    this.#core.turn.persist(bucket, key, value);
    this.#core.turn.afterCommit(() => {
      if (this.#uncommitted.get(name) === value) this.#uncommitted.delete(name);
    });
  }
}
