/** LLM usage, which experts report after each call and requesters can limit. */
export interface Spending {
  readonly tokens?: number;
  /** In units of the mesh's currency, such as 0.0021. */
  readonly cost?: number;
  /** Calls to a model. */
  readonly calls?: number;
}

/** Costs are sums of floats, so a smaller difference is none. */
export const costRounding = 1e-9;

const kinds = ['tokens', 'cost', 'calls'] as const;

/** Adds two usages field by field. A field that neither has stays absent. */
export function addSpending(a: Spending, b: Spending): Spending {
  const named = kinds.filter((kind) => a[kind] !== undefined || b[kind] !== undefined);
  return Object.fromEntries(named.map((kind) => [kind, (a[kind] ?? 0) + (b[kind] ?? 0)]));
}

/** The larger amount of each field. A field that neither has stays absent. */
export function maxSpending(a: Spending, b: Spending): Spending {
  const named = kinds.filter((kind) => a[kind] !== undefined || b[kind] !== undefined);
  return Object.fromEntries(named.map((kind) => [kind, Math.max(a[kind] ?? 0, b[kind] ?? 0)]));
}

/** Returns the amounts by which `a` exceeds `b`, for the fields in which it does. */
export function findExcess(a: Spending, b: Spending): Spending {
  const above = kinds.map((kind) => [kind, (a[kind] ?? 0) - (b[kind] ?? 0)] as const);
  return Object.fromEntries(above.filter(([, amount]) => amount > 0));
}

/** The remainder of `limit` after `spent`, for the kinds of spending that `limit` names. */
export function findRemainder(limit: Spending, spent: Spending): Spending {
  const named = kinds.filter((kind) => limit[kind] !== undefined);
  return Object.fromEntries(named.map((kind) => [kind, Math.max(0, limit[kind]! - (spent[kind] ?? 0))]));
}

/** Parses reported usage. Accepts only finite, non-negative numbers. */
export function readSpending(said: unknown): Spending {
  if (typeof said !== 'object' || said === null) return {};
  const facts = said as Readonly<Record<string, unknown>>;
  const isAmount = (value: unknown): boolean =>
    typeof value === 'number' && Number.isFinite(value) && value >= 0;
  return Object.fromEntries(kinds.filter((kind) => isAmount(facts[kind])).map((kind) => [kind, facts[kind]]));
}
