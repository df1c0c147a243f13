/** The stored rows of local agents. A dormant agent has only its row, and so takes neither memory nor time. */
import type { Did } from '../../../protocol/brand.ts';
import type { Attachment } from '../../../protocol/records.ts';
import type { PeerCore } from '../core/index.ts';

export const agentsBucket = 'agents';
/** The DIDs of dormant hosted agents, by name. An older release does not update it, so each entry is checked. */
const namesBucket = 'dormant-names-1';
const pageSize = 1_000;

export interface SavedAgent {
  readonly did: Did;
  readonly name: string;
  readonly isHosted: boolean;
  readonly attachment: Attachment;
  readonly resumeHash: string;
  readonly threshold?: number | undefined;
  /** Absent while it is connected, and in the rows of releases before 0.12.0. */
  readonly leftAt?: number | undefined;
  readonly isDormant?: true;
}

export class AgentRows {
  readonly #core: PeerCore;
  /** The store shows a change only after the turn's commit. */
  #uncommitted: Map<Did, SavedAgent | undefined> | undefined;
  dormantCount = 0;

  constructor(core: PeerCore) {
    this.#core = core;
  }

  /** Counts the dormant agents, and returns the others. */
  load(): SavedAgent[] {
    const awake: SavedAgent[] = [];
    for (const saved of this.#scan()) {
      if (saved.isDormant) this.dormantCount += 1;
      else awake.push(saved);
    }
    return awake;
  }

  save(saved: SavedAgent): void {
    this.#core.turn.persist(agentsBucket, saved.did, JSON.stringify(saved));
  }

  delete(did: Did): void {
    this.#core.turn.persist(agentsBucket, did, null);
  }

  makeDormant(saved: SavedAgent): void {
    const dormant = { ...saved, isDormant: true } as const;
    this.save(dormant);
    if (saved.isHosted) this.#core.turn.persist(namesBucket, saved.name, saved.did);
    this.dormantCount += 1;
    this.#remember(saved.did, dormant);
  }

  /** The caller must save or delete the agent's row. */
  endDormancy({ did, name, isHosted }: SavedAgent): void {
    if (isHosted) this.#core.turn.persist(namesBucket, name, null);
    this.dormantCount -= 1;
    this.#remember(did, undefined);
  }

  findDormant(did: Did): SavedAgent | undefined {
    if (this.dormantCount === 0) return undefined;
    if (this.#uncommitted?.has(did)) return this.#uncommitted.get(did);

    const row = this.#core.store.get(agentsBucket, did);
    const saved = row === undefined ? undefined : (JSON.parse(row as string) as SavedAgent);
    return saved?.isDormant ? saved : undefined;
  }

  findDormantHosted(name: string): SavedAgent | undefined {
    if (this.dormantCount === 0) return undefined;
    const did = this.#core.store.get(namesBucket, name) as Did | undefined;
    const recent = this.#uncommitted?.values().find((agent) => agent?.isHosted && agent.name === name);
    return recent ?? (did === undefined ? undefined : this.findDormant(did));
  }

  *listDormant(): Generator<SavedAgent> {
    if (this.dormantCount === 0) return;
    for (const saved of this.#scan()) if (saved.isDormant && !this.#uncommitted?.has(saved.did)) yield saved;
    for (const saved of this.#uncommitted?.values() ?? []) if (saved !== undefined) yield saved;
  }

  *#scan(): Generator<SavedAgent> {
    for (let from: string | undefined = ''; from !== undefined;) {
      const rows = this.#core.store.scan(agentsBucket, from, '', pageSize + 1);
      for (const { value } of rows.slice(0, pageSize)) yield JSON.parse(value as string) as SavedAgent;
      from = rows[pageSize]?.key;
    }
  }

  #remember(did: Did, saved: SavedAgent | undefined): void {
    if (this.#uncommitted === undefined) {
      this.#core.turn.afterCommit(() => {
        this.#uncommitted = undefined;
      });
    }
    this.#uncommitted = (this.#uncommitted ?? new Map()).set(did, saved);
  }
}
