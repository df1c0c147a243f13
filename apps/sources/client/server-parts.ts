/** Keeps the reply of a serve-only machine from speaking for other machines, and from failing their query. */
import { type AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import type { Column } from '../../../protocol/sources/index.ts';
import { type Part, rejectPart } from './collect-parts.ts';
import { integerType } from './query-rows.ts';
import type { SelectedSource } from './select-sources.ts';

/** Enough to find three bad sources among a thousand. */
const attemptsMax = 64;

export const isServer = ({ address }: SelectedSource) => address.placement?.machine.isServeOnly === true;
export const isMachineColumn = ({ name }: Column) => name.toLowerCase() === 'machine';

/** Checks the rows that a server has sent for the user's own SQL. */
export function checkServerPart(part: Part): Part {
  const { from, reply } = part;
  if (reply?.result === undefined || !isServer(from)) return part;

  const { columns, rows } = reply.result;
  const hasValue = (at: number, isWrong: (value: string) => boolean) =>
    rows.some((row) => row[at] !== null && isWrong(row[at]!));
  if (
    columns.some((column, at) => isMachineColumn(column) && hasValue(at, (name) => name !== from.machine))
  ) {
    return rejectPart(
      part,
      'it is serve-only, and its column machine has another name than its own. If that is its data, rename the column with AS',
    );
  }

  const hasBadInteger = columns.some(
    ({ type }, at) => integerType.test(type) && hasValue(at, (text) => !/^-?\d+$/.test(text)),
  );
  return hasBadInteger ? rejectPart(part) : part;
}

/**
 * Runs `attempt` over all sources. If its SQL fails, it finds the servers that cause this by bisection, and leaves them
 * out. Sources with the usual columns go first, so that an odd one cannot displace them.
 * @throws the first error, if the servers are not its cause
 */
export async function leaveOutFailing<Value>(
  layouts: ReadonlyMap<SelectedSource, string>,
  attempt: (sources: ReadonlySet<SelectedSource>) => Promise<Value>,
): Promise<{ readonly value: Value; readonly reasons: ReadonlyMap<SelectedSource, string> }> {
  const alike = [...Map.groupBy(layouts.keys(), (source) => layouts.get(source)).values()];
  const sortedSources = alike.sort((a, b) => b.length - a.length).flat();
  const kept = sortedSources.filter((source) => !isServer(source));
  const reasons = new Map<SelectedSource, string>();
  const errors: AmpError[] = [];
  let last: { value: Value } | undefined;

  async function add(group: readonly SelectedSource[]): Promise<boolean> {
    try {
      last = { value: await attempt(new Set([...kept, ...group])) };
      kept.push(...group);
      return true;
    } catch (error) {
      if (!isErrorNamed(error, 'bad-usage')) throw error;
      errors.push(error);
      if (errors.length > attemptsMax) throw errors[0];
      return false;
    }
  }

  async function bisect(group: readonly SelectedSource[]): Promise<void> {
    if (group.length === 0 || (await add(group))) return;
    if (group.length === 1) {
      return void reasons.set(
        group[0]!,
        `the query fails with its reply: ${errors.at(-1)!.what.slice(0, 200)}`,
      );
    }

    const half = group.length >> 1;
    await bisect(group.slice(0, half));
    await bisect(group.slice(half));
  }

  /** A wrong statement also fails without servers, or else with each of two. */
  async function findStart(servers: readonly SelectedSource[]): Promise<boolean> {
    if (kept.length > 0) return servers.length > 0 && add([]);
    if (servers.length < 2) return false;
    const hasAddedFirst = await add(servers.slice(0, 1));
    return hasAddedFirst || add(servers.slice(1, 2));
  }

  const servers = sortedSources.filter(isServer);
  if (!(await add(servers))) {
    if (!(await findStart(servers))) throw errors[0];
    await bisect(servers.filter((source) => !kept.includes(source)));
  }
  return { value: last!.value, reasons };
}
