/** Generates the Markdown tables of `docs/reference/permissions.md` from the permission table. */
import { rightNames, rights } from './access.ts';
import { mayRole, type Role, roles } from './authorize.ts';
import { commands, type Operation, operations } from './operations.ts';
import { eventKinds } from './visible.ts';

const groups: readonly { readonly title: string; readonly prefix: RegExp }[] = [
  { title: 'HTTP routes', prefix: /^(?=[A-Z]+ \/)/ },
  { title: 'WebSocket messages', prefix: /^say / },
  { title: 'Operations in a space', prefix: /^space / },
  { title: 'Queries: `query` with `what`', prefix: /^query / },
  { title: 'Subscriptions: `subscribe` with `filter.topic`', prefix: /^hear / },
  { title: 'MCP tools', prefix: /^tool / },
  { title: 'A2A methods', prefix: /^a2a / },
];

/** Returns the document with fresh tables between `<!-- rights -->` and `<!-- /rights -->`. */
export function fillPermissionsDoc(page: string): string {
  return page.replace(
    // Matches the text between the comments `<!-- rights -->` and `<!-- /rights -->`.
    /(?<=<!-- rights -->\n)[\s\S]*(?=<!-- \/rights -->)/,
    () =>
      `${renderPermissions()}\n${[...groups.map(renderGroup), renderEvents(), renderCommands()].join('\n')}`,
  );
}

function renderPermissions(): string {
  const rows = rightNames.map((right) => `| \`${right}\` | ${rights[right]} |`);
  return `| Permission (\`--may\`) | Allows |\n|---|---|\n${rows.join('\n')}\n`;
}

function renderGroup({ title, prefix }: (typeof groups)[number]): string {
  const names = (Object.keys(operations) as Operation[]).filter((name) => prefix.test(name));
  return renderTable(
    title,
    names.map((name) => [name.replace(prefix, ''), name]),
  );
}

function renderCommands(): string {
  const asking = Object.entries(commands).flatMap(([name, operation]) =>
    operation === undefined ? [] : [[`ampmesh ${name}`, operation] as const],
  );
  return renderTable('CLI commands that connect to a node', asking);
}

const audiences = {
  everybody: 'every client',
  workers: 'the sender, and clients that have the permission `join`',
  space: 'the members of the space in which the event happened',
  named: 'the agents named in the event',
  audience: 'the agents that are allowed to see the capability',
  operator: 'only clients that have the permission `operate`',
} as const;

function renderEvents(): string {
  const rows = Object.entries(audiences).map(([audience, who]) => {
    const kinds = Object.entries(eventKinds).flatMap(([kind, of]) =>
      of === audience ? [`\`${kind}\``] : [],
    );
    return `| ${kinds.join(', ')} | ${who} |`;
  });
  return `### Event visibility\n\nA client with the permission \`operate\` receives all events. The table shows which other clients receive each kind of event.\n\n| \`event.kind\` | Visible to |\n|---|---|\n${rows.join('\n')}\n`;
}

/** Renders one table. Operations with identical permissions share a row, and node-only messages are omitted. */
function renderTable(title: string, shown: readonly (readonly [string, Operation])[]): string {
  const columns = Object.keys(roles) as Role[];
  const rows = new Map<string, string[]>();
  for (const [name, operation] of shown) {
    const { right } = operations[operation];
    if (right === 'nobody') continue;
    const marks = columns.map((role) => (mayRole(role, operation) ? '✓' : '·'));
    const verdict = `${right} | ${marks.join(' | ')}`;
    rows.set(verdict, [...(rows.get(verdict) ?? []), `\`${name}\``]);
  }
  const lines = [...rows].map(([verdict, names]) => `| ${names.join(', ')} | ${verdict} |`);
  const head = `| Operation | Permission | ${columns.join(' | ')} |\n|---|---|${':-:|'.repeat(columns.length)}`;
  return `### ${title}\n\n${head}\n${lines.join('\n')}\n`;
}
