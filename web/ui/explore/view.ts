/** All that the Explore page shows is in its address, so every view is a link. A link holds no permission and no result. */
import type { Evidence } from '../../../protocol/job/messages.ts';
import {
  type FileScope,
  type FoundRecord,
  type MeshCoverage,
  readWindow,
  type SourceQuery,
} from '../../../protocol/sources/index.ts';

const questionFields = [
  'tab',
  'q',
  'regex',
  'like',
  'only',
  'order',
  'show',
  'sql',
  'whole',
  'merge',
  'contains',
] as const;
/** `usual` is the window for logs, until the user chooses one. */
const scopeFields = ['on', 'owner', 'path', 'since', 'until', 'usual', 'label'] as const;
/** The fields that name the open record or passage. */
const recordFields = ['machine', 'source', 'file', 'line', 'place', 'at', 'passage'] as const;
const textFields = [...questionFields, ...scopeFields, ...recordFields];

export type View = { readonly [Field in (typeof textFields)[number]]?: string | undefined } & {
  /** Further texts that each line must contain. */
  readonly has?: readonly string[] | undefined;
};

export const noRecord: View = Object.fromEntries(recordFields.map((field) => [field, undefined]));
/** The view of a cited line extends this far before and after that line. */
const aroundMs = 15 * 60_000;

export function readView(query: URLSearchParams): View {
  const texts = textFields.map((field) => [field, query.get(field) || undefined]);
  return { ...Object.fromEntries(texts), has: query.getAll('has') };
}

export function linkTo(view: View): string {
  const pairs = Object.entries(view).flatMap(([field, value]) =>
    [value ?? []]
      .flat()
      .filter(Boolean)
      .map((text) => [field, text]),
  );
  return `#/search?${new URLSearchParams(pairs)}`;
}

/** The view's `label` after a value of this result has entered it. Requests then reach only the hosts that its sources admit. */
export function joinLabel(view: View, { label }: MeshCoverage): string | undefined {
  return (
    [...new Set([...(view.label?.split(',') ?? []), ...label.map(({ agent }) => agent)])].join() || undefined
  );
}

export const goTo = (view: View) => location.assign(linkTo(view));

/** Fixes a time such as `15m`, so that several queries and a colleague see the same window. @throws AmpError */
export function pinScope({ on, owner, path, ...view }: View): FileScope {
  const { since, until } = readWindow(view, Date.now());
  return { on, owner, path, since: toIso(since), until: toIso(until) };
}

export const toIso = (ms: number | undefined) =>
  ms === undefined ? undefined : new Date(Math.round(ms)).toISOString();

export function viewOfRecord({ machine, source, file, line, place, at }: Partial<FoundRecord>): View {
  return { machine, source, file, place, line: line?.toString(), at: at?.toString() };
}

export function viewOfQuery({
  sql,
  whole,
  merge,
  contains,
  on,
  owner,
  path,
  since,
  until,
}: SourceQuery): View {
  const text = typeof sql === 'string' ? sql : JSON.stringify(sql, undefined, 2);
  return {
    tab: 'sql',
    sql: text,
    whole: whole ? '1' : undefined,
    merge,
    contains,
    on,
    owner,
    path,
    since,
    until,
  };
}

/** The view of a cited record or figure. Returns `undefined` for a passage of a document. */
export function viewOfEvidence({
  by,
  owner,
  file,
  line,
  recordPlace,
  at,
  isRecord,
  sourceQuery,
}: Evidence): View | undefined {
  if (sourceQuery !== undefined) return viewOfQuery(JSON.parse(sourceQuery));
  if (!isRecord || file === undefined || (line ?? recordPlace) === undefined) return undefined;
  return {
    ...viewOfRecord({ source: owner ?? by, file, line, place: recordPlace, at }),
    ...(at === undefined ? { since: '24h' } : { since: toIso(at - aroundMs), until: toIso(at + aroundMs) }),
  };
}
