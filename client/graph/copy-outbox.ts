/**
 * The outbox of a local copy. Writes appear in the copy immediately, are stored until the node has them on disk, and
 * are sent in order. Each has a unique key, so resending is idempotent.
 */
import {
  attestEdit,
  claimEdit,
  contentDigest,
  type Edit,
  type EntryChange,
  type GraphView,
  relateEdit,
  retractEdit,
} from '../../crdt/index.ts';
import { AmpError, type Checked, isErrorNamed } from '../../protocol/errors.ts';
import type { Agent } from '../connection/index.ts';
import { makeId, readClockLagMs } from '../connection/index.ts';
import type { CopyStore } from './copy-records.ts';
import type { Attestation, Claim } from './memory-types.ts';
import { type MemoryMessage, writeSurely } from './writing.ts';

export interface OutboxComponents {
  readonly agent: Agent;
  readonly space: string;
  readonly store: CopyStore;
  readonly digest: (text: string) => string;
  readonly graph: GraphView;
}

/** Each method resolves once the node has stored the write on disk. Until then the write stays in this outbox. */
export interface CopyOutbox {
  claim(claim: Claim): Promise<string>;
  attest(target: string, attestation: Attestation | Attestation['stance']): Promise<string>;
  relate(kind: string, from: string, to: string): Promise<string>;
  retract(entity: string, reason?: string): Promise<string>;
  readonly waitingCount: number;
  /** Loads the writes that were pending when the copy was closed. */
  load(): void;
  /** Sends pending writes if a node is connected. */
  flush(): void;
  /** Reapplies pending writes on top of changes from the replica. */
  show(changes: readonly EntryChange[]): void;
  close(): void;
}

interface Waiting {
  readonly name: string;
  readonly message: MemoryMessage;
  readonly edit: Edit;
  readonly done: PromiseWithResolvers<string>;
}

const bucket = 'copy-outbox';
/** Most pending writes: about a day's work of a busy agent. */
const waitingMax = 10_000;

export function createCopyOutbox({ agent, space, store, digest, graph }: OutboxComponents): CopyOutbox {
  const waiting: Waiting[] = [];
  /** The replicated values that pending writes currently hide. */
  const beneath = new Map<string, EntryChange>();
  let isSending = false;
  let isClosed = false;

  function put(message: MemoryMessage, edit: Checked<Edit>): Promise<string> {
    if (!edit.ok) throw new AmpError(edit.refusal.code, edit.refusal.message, { path: edit.refusal.path });
    if (waiting.length >= waitingMax) {
      throw new AmpError('AMP-1707', `At most ${waitingMax} writes can wait for a connection to a node.`);
    }
    const pending = { name: makeId(), message, edit: edit.value, done: Promise.withResolvers<string>() };
    store.commit([
      { bucket, key: `${space}/${pending.name}`, value: JSON.stringify({ message, edit: edit.value }) },
    ]);
    waiting.push(pending);
    apply(edit.value);
    flush();
    return pending.done.promise;
  }

  /** Applies a pending write to the graph, marked as not yet replicated. */
  function apply({ key, value }: Edit): void {
    const mark = { epoch: '', seq: -1, at: Date.now() + readClockLagMs(agent), members: '' };
    graph.apply([{ author: agent.did, key, value, mark }]);
  }

  function flush(): void {
    if (isSending || isClosed || !agent.isUp) return;
    isSending = true;
    void sendAll();
  }

  async function sendAll(): Promise<void> {
    for (let edit = waiting[0]; edit !== undefined && !isClosed; edit = waiting[0]) {
      try {
        settle(edit, (await writeSurely(agent, space, edit.message)).entity);
      } catch (error) {
        // After a lost connection the write stays pending. A rejection is final.
        if (!agent.isUp || isLost(error)) break;
        settle(edit, error as AmpError);
      }
    }
    isSending = false;
  }

  function settle(edit: Waiting, outcome: string | AmpError): void {
    waiting.splice(waiting.indexOf(edit), 1);
    store.commit([{ bucket, key: `${space}/${edit.name}`, value: null }]);
    uncover(edit.edit.key, typeof outcome !== 'string');
    if (typeof outcome === 'string') return edit.done.resolve(outcome);
    edit.done.reject(outcome);
  }

  /** Restores the replicated value of a key after its write has settled. A rejected new key is removed. */
  function uncover(key: string, isRefused: boolean): void {
    if (waiting.some(({ edit }) => edit.key === key)) return;
    const real = beneath.get(key);
    beneath.delete(key);
    if (real !== undefined) graph.apply([real]);
    else if (isRefused) apply({ key, value: undefined });
  }

  function load(): void {
    for (const { key, value } of store.scan(bucket, `${space}/`, `${space}0`, waitingMax)) {
      const { message, edit } = JSON.parse(value as string) as Pick<Waiting, 'message' | 'edit'>;
      const name = key.slice(space.length + 1);
      const done = Promise.withResolvers<string>();
      // The write is from before a restart, so no caller awaits it; a refusal shows in the copy.
      done.promise.catch(() => undefined);
      waiting.push({ name, message, edit, done });
      apply(edit);
    }
    flush();
  }

  const at = () => Date.now() + readClockLagMs(agent);
  return {
    async claim(claim) {
      const { id = makeId(), expiresAt, ...body } = claim;
      const said = { at: at(), ...body };
      return put(
        { type: 'claim', claim: { id, ...said }, ...(expiresAt !== undefined && { expiresAt }) },
        claimEdit(id, said),
      );
    },
    async attest(target, said) {
      const node = graph.nodes.get(target);
      if (node === undefined) throw new AmpError('AMP-1706', `There is no entity ${target} here.`);
      const stance = typeof said === 'string' ? { stance: said } : said;
      const attestation = { target, at: at(), content: contentDigest(node, digest), ...stance };
      return put({ type: 'attest', attestation }, attestEdit(attestation));
    },
    async relate(kind, from, to) {
      const id = digest(JSON.stringify([kind, from, to])).slice(0, 16);
      const relation = { kind, from, to, at: at() };
      return put({ type: 'relate', relation: { id, ...relation } }, relateEdit(id, relation));
    },
    async retract(entity, reason) {
      const own = entity.slice(agent.did.length + 1);
      const isOwn = entity.startsWith(`${agent.did}/`);
      if (!isOwn) throw new AmpError('AMP-1706', `${entity} was not written by this agent.`);
      const why = reason === undefined ? {} : { reason };
      const edit = retractEdit(own.startsWith('r/') ? own : `e/${own}`, { at: at(), ...why });
      return put({ type: 'retract', entity, ...why }, edit);
    },
    get waitingCount() {
      return waiting.length;
    },
    load,
    flush,
    show(changes) {
      const covered = new Map(waiting.map(({ edit }) => [edit.key, edit]));
      for (const change of changes) {
        const edit = change.author === agent.did ? covered.get(change.key) : undefined;
        if (edit === undefined) continue;
        beneath.set(change.key, change);
        apply(edit);
      }
    },
    close() {
      isClosed = true;
    },
  };
}

function isLost(error: unknown): boolean {
  return isErrorNamed(error, 'no-node', 'timed-out');
}
