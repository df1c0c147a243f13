/** XML and HTML as a tree. It expands no custom entities and fetches nothing. */
import { Parser } from 'htmlparser2';
import { type DefaultTreeAdapterTypes, parse } from 'parse5';

export interface Element {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: (Element | string)[];
}

/** Deeper elements are flattened, so that unclosed tags cannot overflow the stack of a reader. */
const depthMax = 300;
/** The readers expect the customary prefixes, which a file is free to change. */
const prefixes = [
  [/wordprocessingml\/(2006\/)?main$/, 'w'],
  [/presentationml\/(2006\/)?main$/, 'p'],
  [/drawingml\/(2006\/)?main$/, 'a'],
  [/drawingml\/(2006\/)?chart$/, 'c'],
  [/officeDocument\/(2006\/)?relationships$/, 'r'],
] as const;

/** Builds the tree that a browser would, also where tags are left open. */
export function parseHtml(markup: string): Element {
  const root: Element = { name: '', attributes: {}, children: [] };
  const pending: [DefaultTreeAdapterTypes.ChildNode, Element, number][] = [];
  const queue = (nodes: DefaultTreeAdapterTypes.ChildNode[], parent: Element, depth: number) => {
    for (const node of nodes.toReversed()) pending.push([node, parent, depth]);
  };
  queue(parse(markup, { scriptingEnabled: false }).childNodes, root, 0);
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const [node, parent, depth] = next;
    if ('value' in node) parent.children.push(node.value);
    if (!('tagName' in node)) continue;
    const element = {
      name: node.tagName,
      attributes: Object.fromEntries(node.attrs.map(({ name, value }) => [name, value])),
      children: [],
    };
    parent.children.push(element);
    queue(node.childNodes, depth < depthMax ? element : parent, depth + 1);
  }
  return root;
}

export function parseMarkup(markup: string, kind: 'xml' | 'xhtml' = 'xml'): Element {
  const open: Element[] = [{ name: '', attributes: {}, children: [] }];
  const renamed = new Map<string, string>();
  const rename = (name: string) => {
    const colon = name.indexOf(':');
    const prefix = renamed.get(name.slice(0, Math.max(0, colon)));
    return prefix === undefined ? name : `${prefix}:${name.slice(colon + 1)}`;
  };
  const parent = () => open[Math.min(open.length, depthMax) - 1]!;
  const handler = {
    onopentag(name: string, given: Record<string, string>) {
      for (const [key, uri] of open.length === 1 ? Object.entries(given) : []) {
        const usual = key.startsWith('xmlns')
          ? prefixes.find(([pattern]) => pattern.test(uri))?.[1]
          : undefined;
        if (usual !== undefined && usual !== key.slice(6)) renamed.set(key.slice(6), usual);
      }
      const attributes =
        renamed.size === 0
          ? given
          : Object.fromEntries(
              Object.entries(given).map(([key, value]) => [key.includes(':') ? rename(key) : key, value]),
            );
      const element = { name: rename(name), attributes, children: [] };
      parent().children.push(element);
      open.push(element);
    },
    ontext: (text: string) => void parent().children.push(text),
    onclosetag: () => void (open.length > 1 && open.pop()),
  };
  new Parser(handler, { xmlMode: kind === 'xml', recognizeSelfClosing: true }).end(markup);
  return open[0]!;
}

export const elementsOf = (parent: Element | undefined): Element[] =>
  parent?.children.filter((child) => typeof child !== 'string') ?? [];

/** Follows a path of child names. */
export const childOf = (parent: Element | undefined, ...path: readonly string[]): Element | undefined =>
  path.reduce(
    (at, name) =>
      at?.children.find((child): child is Element => typeof child !== 'string' && child.name === name),
    parent,
  );

/** The outermost descendants with one of the names, in document order. */
export function findAll(parent: Element | undefined, ...names: readonly string[]): Element[] {
  const found: Element[] = [];
  const visit = (element: Element | undefined) => {
    for (const child of elementsOf(element)) names.includes(child.name) ? found.push(child) : visit(child);
  };
  visit(parent);
  return found;
}

export const textOf = (node: Element | string | undefined): string =>
  typeof node === 'string' ? node : (node?.children.map(textOf).join('') ?? '');
