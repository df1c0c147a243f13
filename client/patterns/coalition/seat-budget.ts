/** The budget of one seat in a coalition, across all its items. It is persisted in the agent's store. */
import type { MessageId } from '../../../protocol/brand.ts';
import {
  type Amount,
  addAmounts,
  createLedger,
  ledgerBucket,
  nothing,
} from '../../../protocol/budget/index.ts';
import { type Invite, type NestingPlan, planNesting } from '../../../protocol/coalition/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { AgentStore } from '../../connection/index.ts';
import type { WorkBudget } from '../../work/index.ts';

export interface SeatBudget extends WorkBudget {
  /** Reserves part of the budget for a nested team. @throws AmpError AMP-1810, AMP-1811 */
  open(
    task: MessageId,
    outer: Pick<Invite, 'depth' | 'endsAt' | 'leaseMs'>,
    wanted: Partial<Amount>,
  ): { readonly plan: NestingPlan & { allowed: true }; readonly settle: (spent: Amount | undefined) => void };
  forget(): void;
}

const spentBucket = 'coalition-spent';

export function openSeatBudget(store: AgentStore, coalition: MessageId, granted: Amount): SeatBudget {
  const key = `seat/${coalition}`;
  const ledger = openLedger(store, key, granted);
  const spent = JSON.parse(store.load(spentBucket, coalition) ?? '{}') as Record<string, Amount>;
  let grantNumber = Object.keys(ledger.view().open).length;

  function book(task: MessageId, amount: Amount): void {
    spent[task] = addAmounts(spent[task] ?? nothing, amount);
    store.save(spentBucket, coalition, JSON.stringify(spent));
  }

  return {
    left: () => ledger.view().available,
    spend(task, amount) {
      const effects = ledger.step({ type: 'spend', amount, atMs: Date.now() });
      if (!effects.some((effect) => effect.type === 'persist') || ledger.view().phase !== 'open')
        return false;
      book(task, amount);
      return true;
    },
    spentOn: (task) => spent[task] ?? nothing,
    open(task, outer, part) {
      const atMs = Date.now();
      const wanted: Amount = { ...nothing, ...part };
      const facts = { outerDepth: outer.depth, outerEndsAt: outer.endsAt, leaseMs: outer.leaseMs };
      const plan = planNesting({ ...facts, available: ledger.view().available, wanted, atMs });
      if (!plan.allowed)
        throw new AmpError(
          plan.reason === 'over-budget' ? 'AMP-1810' : 'AMP-1811',
          `Cannot form a nested team: ${plan.reason}.`,
          { reason: plan.reason, wanted, left: ledger.view().available },
        );
      const grant = `team/${task}/${++grantNumber}`;
      ledger.step({ type: 'open-grant', grant, amount: wanted, atMs });
      return {
        plan,
        // If the nested team reported no spending, its whole grant counts as spent.
        settle(used) {
          const reported = used === undefined ? {} : { spent: used };
          for (const effect of ledger.step({ type: 'settle-grant', grant, atMs: Date.now(), ...reported }))
            if (effect.type === 'note-settlement') book(task, effect.charged);
        },
      };
    },
    isTimed: granted.timeMs > 0,
    forget() {
      store.save(ledgerBucket, key, null);
      store.save(spentBucket, coalition, null);
    },
  };
}

/** Opens a stored ledger. Each change is durable before `step` returns. */
export function openLedger(store: AgentStore, key: string, granted: Amount): ReturnType<typeof createLedger> {
  const saved = store.load(ledgerBucket, key);
  const ledger = createLedger({ key, granted, ...(saved === undefined ? {} : { saved }) });
  return {
    view: () => ledger.view(),
    step(input) {
      const effects = ledger.step(input);
      for (const effect of effects)
        if (effect.type === 'persist') store.save(effect.bucket, effect.key, effect.value as string | null);
      return effects;
    },
  };
}
