/** Reads the methods, handlers and settings that a manual names. */
import type { Page } from './manual.ts';

/** Returns an expression for each member of an agent, such as `self.graph.get` and `agent.on_bid`. */
export function listMembers(pages: readonly Page[]): Readonly<Record<'ts' | 'python', readonly string[]>> {
  const readPage = (name: string) => pages.find(({ file }) => file === `docs/reference/${name}.md`)!.text;
  const sections = splitSections(readPage('agent-api'));
  const methods = listColumn(sections.get('Methods')!, 0);
  const handlers = sections.get('Handlers')!;

  const ts = [
    ...methods.map((name) => `self.${name}`),
    ...listColumn(handlers, 0).map((name) => `defineAgent({ name: '' }).${name}`),
    ...pages.flatMap(({ text }) => text.match(/(?<=`)self(?:\.\w+)+/g) ?? []),
  ];
  const python = [
    ...[...methods.map(toSnakeCase), ...listColumn(handlers, 1)].map((name) => `agent.${name}`),
    ...(readPage('python').match(/(?<![\w./-])agent\.\w+/g) ?? []),
  ];
  return { ts: [...new Set(ts)], python: [...new Set(python)] };
}

/** Returns the names in the first column of a page's tables, each with the heading of its section. */
export function listSettings(text: string): readonly string[] {
  return [...splitSections(text)].flatMap(([heading, section]) =>
    listColumn(section, 0).map((name) => `${name} of "${heading}"`),
  );
}

function splitSections(text: string): ReadonlyMap<string, string> {
  const sections = text.split(/^##? /m).slice(1);
  return new Map(sections.map((section) => [section.slice(0, section.indexOf('\n')), section]));
}

/** Returns the name with which each code span of this column begins. */
function listColumn(text: string, column: number): readonly string[] {
  const cells = (text.match(/^\|.*/gm) ?? []).map((row) => row.split('|')[column + 1] ?? '');
  return cells.flatMap((cell) => [...cell.matchAll(/`([\w.]+)[^`]*`/g)].map(([, name]) => name!));
}

const toSnakeCase = (name: string) => name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
