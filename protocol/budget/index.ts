/**
 * Hierarchical budgets. An award moves an amount out of the granter's ledger, and the result reports what was spent and
 * returns the rest. Tokens, money and agent time are integers and are conserved exactly.
 *
 * @example
 * const ledger = createLedger({ key: task, granted });
 * ledger.step({ type: 'open-grant', atMs, grant: 'ann', amount }); // persist, confirm-grant
 */
export {
  type Amount,
  addAmounts,
  amountKinds,
  amountMax,
  type Ceiling,
  capAmount,
  fitsCeiling,
  mapAmount,
  nothing,
  sumAmounts,
} from './amount.ts';
export { createLedger, type Ledger, type LedgerEffect, type LedgerInput, ledgerBucket } from './ledger.ts';
