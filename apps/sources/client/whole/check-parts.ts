/** Decides whether the parts of a whole statement give a true result, and what its reader must know. */
import { oneLine } from '../../../../protocol/models/fence.ts';
import {
  describeMaskedComparison,
  type Gap,
  hasMask,
  isOnlyMask,
  queryLimits,
} from '../../../../protocol/sources/index.ts';
import { failed } from '../ask-sources.ts';
import { describeLimit, hasResult, isCut, type Part, rejectPart } from '../collect-parts.ts';
import { listNames } from '../describe-coverage.ts';
import { isServer } from '../server-parts.ts';
import type { Plan, PlannedPart } from './plan.ts';

export const fewerRowsAdvice =
  'Give a shorter time window or a filter, or group each table in a subquery first.';

const rowsOf = ({ reply }: Part) => reply?.result?.rows ?? [];
const countCopies = (part: Part) => rowsOf(part).reduce((sum, row) => sum + Number(row.at(-1)), 0);

/** Gives one source's part a gap if it is cut or malformed. The assembly checks the types of its values. */
export function checkPart({ table, cells, isExpanded }: PlannedPart, part: Part): Part {
  if (isCut(part)) {
    const keys = listNames(cells.flatMap(({ sql, isAggregate }) => (isAggregate ? [] : oneLine(sql, 60))));
    const text = `${table} has too many distinct values of ${keys}: they exceed ${describeLimit(part)}. Give a shorter time window or a filter, name fewer columns, or round their values.`;
    return { ...part, gap: { severity: 'cut', text } };
  }

  const isValid = (row: readonly (string | null)[]) =>
    row.length === cells.length + 1 && /^[1-9]\d{0,12}$/.test(row.at(-1) ?? '');
  if (!rowsOf(part).every(isValid)) return rejectPart(part);
  if (isExpanded && countCopies(part) > queryLimits.expandedRowsMax) {
    return rejectPart(
      part,
      `its ${countCopies(part)} rows of ${table} are too many for this statement. ${fewerRowsAdvice}`,
    );
  }
  return part;
}

/** A server whose parts alone would stop the statement is left out, so that the other machines still count. */
export function leaveOutOversized(plan: Plan, collected: readonly Part[][]): readonly Part[][] {
  if (findRefusal(plan, collected) === undefined) return collected;

  const expanded = collected.filter((_, at) => plan.parts[at]!.isExpanded).flat();
  const sizes = [...Map.groupBy(expanded, ({ from }) => from.machine)].map(([machine, own]) => ({
    machine,
    count: own.reduce((sum, part) => sum + countCopies(part), 0),
  }));
  const largest = collected.flat().find(isCut)?.from ?? sizes.sort((a, b) => b.count - a.count)[0]!;

  const reason = `it has too many rows for this statement. ${fewerRowsAdvice}`;
  const isLeftOut = (part: Part) =>
    part.from.machine === largest.machine && isServer(part.from) && hasResult(part);
  const rest = collected.map((own) => own.map((part) => (isLeftOut(part) ? rejectPart(part, reason) : part)));
  return rest.every((own) => own.some(hasResult)) && findRefusal(plan, rest) === undefined ? rest : collected;
}

/** Why nothing may be computed. `collected` has the sources' parts for each part of the plan. */
export function findRefusal(plan: Plan, collected: readonly Part[][]): Gap | undefined {
  if (collected.flat().some(isCut)) {
    return {
      severity: 'cut',
      text: 'Nothing was computed, because a part of the rows would give a wrong result.',
    };
  }

  const expanded = collected.filter((_, at) => plan.parts[at]!.isExpanded).flat();
  const count = expanded.reduce((sum, part) => sum + countCopies(part), 0);
  if (count <= plan.expandedRowsMax) return undefined;
  return failed(
    `Nothing was computed, because this statement needs ${count} rows at the asker, and the limit is ${plan.expandedRowsMax}. ${fewerRowsAdvice} Counts, sums and quantiles over one table have no such limit`,
  );
}

export function listNotices(plan: Plan, collected: readonly Part[][]): Gap[] {
  const { parts, compared, unordered } = plan;
  const notices = [...plan.notices];
  if (unordered.length > 0 && parts.length > 0) {
    notices.push(`Rows arrive in no order, so give ${listNames(unordered)} an ORDER BY.`);
  }

  const spread = parts
    .filter((_, at) => collected[at]!.filter(hasResult).length > 1)
    .map(({ table }) => table);
  if (new Set(spread).size > 1 && compared.length > 0 && !compared.includes('machine')) {
    notices.push(
      `${listNames(spread)} each come from several sources, and a join matches rows across them. If their ids are local, also join on machine and source.`,
    );
  }

  const masked = parts.flatMap(({ cells }, at) =>
    cells.filter(({ isCompared, isFiltered }, position) => {
      const hasAny = (test: typeof hasMask) =>
        collected[at]!.some((part) => rowsOf(part).some((row) => test(row[position])));
      return (isCompared && hasAny(hasMask)) || (isFiltered && hasAny(isOnlyMask));
    }),
  );
  return [
    ...describeMaskedComparison(masked.map(({ sql }) => sql)),
    ...notices.map((text): Gap => ({ severity: 'assumed', text })),
  ];
}
