/**
 * The plan of an app: its entities, interfaces and requirements. The architect writes it, and every expert reads it.
 */

export type FieldType =
  | 'text'
  | 'long'
  | 'integer'
  | 'number'
  | 'money'
  | 'date'
  | 'yes-no'
  | 'email'
  | 'link'
  | 'choice'
  | 'reference';

export interface AppField {
  /** snake_case, a safe identifier in SQL, JSON and HTML. */
  readonly name: string;
  readonly type: FieldType;
  readonly required: boolean;
  /** For a choice field: the allowed values. The first is the default. */
  readonly options?: readonly string[];
  /** For a reference field: the entity that it points to. */
  readonly to?: string;
}

export interface AppEntity {
  /** snake_case, singular. */
  readonly name: string;
  /** kebab-case, the path under `/api/`. */
  readonly plural: string;
  /** The display name, such as "Stock item". */
  readonly label: string;
  readonly fields: readonly AppField[];
}

export interface AppRequirement {
  readonly id: string;
  readonly text: string;
  /** The kind of contribution that meets it. */
  readonly kind: string;
}

export interface AppPlan {
  readonly name: string;
  readonly intent: string;
  readonly entities: readonly AppEntity[];
  readonly requirements: readonly AppRequirement[];
}

/**
 * The interfaces between the app's parts, which let several agents write theirs in parallel. They go into the
 * architecture document.
 */
export const contracts = [
  '`model.js` exports `appName` and `entities` (the plan, as data).',
  '`store.js` exports `createStore(path, entities)`: `list`, `get`, `insert`, `update`, `remove` per entity and owner, accounts, sessions, `close`.',
  '`server.js` exports `createServer({ store, appName, entities, publicFolder })`: an `http.Server` with JSON under `/api/`.',
  '`public/` holds the frontend: `index.html`, `app.js`, `style.css`; it talks to `/api/` on the same origin.',
  '`start.js` opens the store at `DATA`, listens on `HOST:PORT`, prints one line of JSON, ends on SIGTERM.',
] as const;

/** Extracts the plan from a contribution's data. Returns `null` if it has no valid plan. */
export function readPlan(data: Readonly<Record<string, unknown>>): AppPlan | null {
  const plan = data.plan as AppPlan | undefined;
  if (
    typeof plan !== 'object' ||
    plan === null ||
    !Array.isArray(plan.entities) ||
    plan.entities.length === 0
  ) {
    return null;
  }
  const isSafe = plan.entities.every(
    (entity: AppEntity) =>
      isIdentifier(entity.name) &&
      /^[a-z][a-z0-9-]{0,60}$/.test(entity.plural) &&
      entity.fields.every((field: AppField) => isIdentifier(field.name)),
  );
  return isSafe ? plan : null;
}

/** A name that is safe unquoted in SQL, as a JSON key and as an HTML attribute. */
export function isIdentifier(name: string): boolean {
  return /^[a-z][a-z0-9_]{0,48}$/.test(name) && !['constructor', 'prototype'].includes(name);
}
