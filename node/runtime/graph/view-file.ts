/**
 * Keeps a space's view on disk in step with its log. The view is committed after the log, so a crash leaves it behind
 * the log, and the next start applies the difference.
 */
import { isIndexOfLog } from '../../../crdt/replica/index.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import type { PeerCore } from '../core/index.ts';
import type { OpenBody, StoredView, ViewFolder } from './graph-host.ts';

/** A crash makes the node index this much of its log again. */
const commitMs = 2_000;

export class ViewFile {
  readonly view: StoredView;
  readonly #core: PeerCore;
  readonly #space: SpaceId;
  #committedAtMs: number;
  #isCommitDue = false;
  #isScrubDue = false;
  #isClosed = false;

  /** @param rules describes the policy and the scopes. A view that was built under other rules is discarded. */
  constructor(core: PeerCore, folder: ViewFolder, space: SpaceId, rules: string, openBody: OpenBody) {
    const place = { mesh: core.mesh, space, hash: core.keys.hash };
    const isUsable = ({ graph, chains }: StoredView) =>
      graph.groups('rules').get('').get('') === rules && isIndexOfLog(chains, core.store, place);

    this.#core = core;
    this.#space = space;
    this.#committedAtMs = core.clock.nowMs();
    this.view = folder.open(space, openBody, isUsable);
    this.noteRules(rules);
  }

  noteRules(rules: string): void {
    this.view.graph.groups('rules').set('', '', rules);
    this.commitSoon();
  }

  commitSoon(): void {
    if (this.#isCommitDue) return;
    this.#isCommitDue = true;

    const { clock, timers } = this.#core;
    timers.apply(
      'view-file',
      { type: 'set-timer', timer: this.#space, dueAtMs: clock.nowMs() + commitMs },
      () => this.commitAfterLog(),
    );
  }

  commitAfterLog(): void {
    this.#core.turn.afterCommit(() => {
      this.#isCommitDue = false;
      if (this.#isClosed) return;
      // On a full disk, the changes wait in SQLite's cache.
      if (this.#core.store.isFull) this.commitSoon();
      else this.view.commit();
    });
  }

  /** Saves the progress of a long replay, whose frames are in the log already. */
  saveProgress(): void {
    const { clock } = this.#core;
    if (clock.nowMs() - this.#committedAtMs < commitMs || this.#core.store.isFull) return;

    this.view.commit();
    this.#committedAtMs = clock.nowMs();
  }

  scrubAfterCommit(): void {
    if (this.#isScrubDue) return;
    this.#isScrubDue = true;

    this.#core.turn.afterCommit(() => {
      this.#isScrubDue = false;
      if (!this.#isClosed) this.view.scrub();
    });
  }

  close(): void {
    this.#core.turn.flush();
    this.#isClosed = true;
    this.view.close();
  }
}
