/** A view of traces that applies each deposit at once. By default, Ann deposits 1 at 0 ms, which halves every second. */
import type { Edit } from '../../../crdt/frames/index.ts';
import { type Deposit, TraceView } from '../../../crdt/traces/trace-view.ts';
import type { Did } from '../../../protocol/brand.ts';

export const ann = 'ann' as Did;
export const dirt: Deposit = { location: 'hall', kind: 'dirty', amount: 1, halfLifeMs: 1_000 };
export const listRooms = (count: number) => Array.from({ length: count }, (_, at) => `rooms/${1_000 + at}`);

export function createField(view = new TraceView()) {
  function write({ key, value }: Edit, at = 0, author = ann): void {
    view.apply([{ author, key, value, mark: { epoch: 'e', seq: 0, at, members: '' } }]);
  }

  /** Returns the code of a refusal. */
  function deposit({ by = ann, at = 0, ...more }: Partial<Deposit> & { by?: string; at?: number } = {}) {
    const edit = view.deposit(by as Did, { ...dirt, ...more }, at);
    if (!edit.ok) return edit.refusal.code;
    write(edit.value, at, by as Did);
    return undefined;
  }

  const amountsAt = (nowMs: number) => view.sense('', nowMs, true).map(({ amount }) => amount);
  return { view, write, deposit, amountsAt };
}
