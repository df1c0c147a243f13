/** Turns what `history.py` has written into a `History`, so that one oracle judges both clients. */
import type { Self } from 'ampmesh/client';
import type { Plan } from '../plans/plan.ts';
import { type Action, type Frame, History } from '../programs/history.ts';

export interface WrittenHistory {
  readonly lives: readonly { readonly name: string; readonly isStopped: boolean }[];
  readonly frames: readonly (Pick<Frame, 'id' | 'kind'> & {
    readonly life: number;
    readonly cause?: number;
  })[];
  readonly actions: readonly (Omit<Action, 'frame' | 'parent'> & {
    readonly frame: number;
    readonly parent?: number;
  })[];
  /** The index of the action, and then those of its runs. */
  readonly orders: Readonly<Record<string, readonly [number, ...number[]]>>;
  readonly culprits: readonly number[];
  readonly heard: History['heard'];
  readonly warnings: readonly string[];
  readonly breaches: Readonly<Record<string, string>>;
}

export function readHistory(plan: Plan, given: WrittenHistory, breach: History['breach']): History {
  const written: WrittenHistory = JSON.parse(JSON.stringify(given), (_, value) => value ?? undefined);
  const history = new History(plan, breach);
  const { actions } = history;

  const selves = written.lives.map(
    ({ name, isStopped }) => ({ name, signal: { aborted: isStopped } }) as Self,
  );
  const frames = written.frames.map(
    (frame): Frame => ({
      ...frame,
      self: selves[frame.life]!,
      waits: new Set(),
      get cause() {
        return actions[frame.cause ?? -1];
      },
    }),
  );
  for (const action of written.actions) {
    actions.push({ ...action, frame: frames[action.frame]!, parent: actions[action.parent ?? -1] });
  }

  for (const [id, [action, ...runs]] of Object.entries(written.orders)) {
    history.orders.set(id, {
      action: actions[action]!,
      body: undefined,
      runs: runs.map((at) => frames[at]!),
    });
  }
  for (const [kind, detail] of Object.entries(written.breaches)) history.breach(kind, detail);
  history.culprits.push(...written.culprits.map((at) => actions[at]!));
  history.heard.push(...written.heard);
  history.warnings.push(...written.warnings);
  return history;
}
