/** Who may do what, as `ampmesh access show` and the web UI both present it. */
import type { AccessAction, Decision, RequestRow, Resource } from '../../../protocol/privacy/index.ts';

export interface AccessRow extends Pick<Resource, 'kind' | 'name' | 'daily'> {
  readonly action: AccessAction;
  /** Set for a part of another machine. */
  readonly machine?: string;
  /** `null` if only the part's own code knows. */
  readonly isAllowed: boolean | null;
  readonly rule: Decision['rule'] | 'no-key' | 'unknown';
  readonly reason: string;
}

export interface ShownAccess {
  readonly name: string;
  readonly kind: 'person' | 'guest' | 'machine';
  readonly groups: readonly string[];
  readonly isOperator: boolean;
  readonly rows: readonly AccessRow[];
}

export interface AccessOverview {
  readonly people: readonly ShownAccess[];
  readonly requests: readonly RequestRow[];
  /** Why the lists may be incomplete. */
  readonly problem?: string | undefined;
}

export function describeSubject({ name, kind, groups, isOperator }: ShownAccess): string {
  const what = kind === 'machine' ? 'a machine without a person' : `a ${kind}`;
  const member = groups.length === 0 ? '' : ` in ${groups.join(', ')}`;
  return `${name} is ${what}${member}.${isOperator ? ' As an operator, it can give itself any access.' : ''}`;
}

export const permissionColumns = ['Action', 'What', 'Allowed', 'Why'];

export function describePermission({
  action,
  kind,
  name,
  isAllowed,
  daily,
  reason,
  machine,
}: AccessRow): string[] {
  const yes = daily === undefined ? 'yes' : `${daily} a day`;
  const verdict = isAllowed ? yes : 'no';
  return [
    action,
    kind === 'work' ? name : `${kind} ${name}${machine === undefined ? '' : ` on ${machine}`}`,
    isAllowed === null ? 'unknown' : verdict,
    reason,
  ];
}

export const requestColumns = ['Since', 'Who', 'What', 'Action', 'Requests', 'Refused'];

export function describeRequests(row: RequestRow, showTime: (atMs: number) => string): string[] {
  const {
    at,
    machine = 'unknown',
    person = `the machine ${machine}`,
    kind,
    name,
    action,
    count,
    refusedCount,
  } = row;
  return [showTime(at), person, `${kind} ${name}`, action, String(count), String(refusedCount)];
}
