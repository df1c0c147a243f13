/** Generates the Markdown tables of `docs/permissions.md` from the permission table. */
import { rightNames, rights } from './access.ts';
import { mayRole, type Role, roles } from './authorize.ts';
import { commands, type Operation, operations } from './operations.ts';
import { eventKinds } from './visible.ts';

const groups: readonly { readonly title: string; readonly prefix: RegExp }[] = [
  { title: 'HTTP', prefix: /^(?=[A-Z]+ \/)/ },
  { title: 'Messages on the socket', prefix: /^say / },
  { title: 'In a space', prefix: /^space / },
  { title: 'Questions: `query` with `what`', prefix: /^query / },
  { title: 'Subscriptions: `subscribe` with `filter.topic`', prefix: /^hear / },
  { title: 'Tools of MCP', prefix: /^tool / },
  { title: 'Methods of A2A', prefix: /^a2a / },
];

/** Returns the document with fresh tables between `<!-- rights -->` and `<!-- /rights -->`. */
export function fillPermissionsDoc(page: string): string {
  return page.replace(
    /(?<=<!-- rights -->\n)[\s\S]*(?=<!-- \/rights -->)/,
    () => `${renderWords()}\n${[...groups.map(renderGroup), renderEvents(), renderCommands()].join('\n')}`,
  );
}

function renderWords(): string {
  const rows = rightNames.map((right) => `| \`${right}\` | ${rights[right]} |`);
  return `| \`--may\` | lets |\n|---|---|\n${rows.join('\n')}\n`;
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
  return renderTable('Commands that talk to a node', asking);
}

const hearers = {
  everybody: 'everybody',
  workers: 'its sender, and whoever may `join`',
  space: 'members of the space that it names',
  named: 'the agents that it names',
  audience: 'whom the capability is announced to',
  operator: 'the operator',
} as const;

function renderEvents(): string {
  const rows = Object.entries(hearers).map(([audience, who]) => {
    const kinds = Object.entries(eventKinds).flatMap(([kind, of]) =>
      of === audience ? [`\`${kind}\``] : [],
    );
    return `| ${kinds.join(', ')} | ${who} |`;
  });
  return `### Events, by who hears them\n\nThe operator hears all.\n\n| \`event.kind\` | |\n|---|---|\n${rows.join('\n')}\n`;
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
  const head = `| | right | ${columns.join(' | ')} |\n|---|---|${':-:|'.repeat(columns.length)}`;
  return `### ${title}\n\n${head}\n${lines.join('\n')}\n`;
}
