/** Derives the sidebar and `llms.txt` from the table of contents, so that the order of the pages is written once. */

export interface SidebarGroup {
  readonly text: string;
  readonly collapsed: boolean;
  readonly items: readonly { readonly text: string; readonly link: string }[];
}

/** These many groups are open at first. */
const openGroupCount = 2;

/** Each section is a group, and the link that starts each of its bullets is an item. */
export function buildSidebar(contents: string): readonly SidebarGroup[] {
  const [, ...sections] = contents.split(/^## /m);
  return sections.map((section, at) => ({
    text: section.slice(0, section.indexOf('\n')),
    collapsed: at >= openGroupCount,
    items: [...section.matchAll(/^- \[(.+?)\]\(\.(\/.+?)\)/gm)].map(([, text, link]) => ({
      text: text!,
      link: link!,
    })),
  }));
}

/** The format of https://llmstxt.org: a title, a summary as a quote, and lists of links to Markdown files. */
export function renderLlmsText(contents: string): string {
  const [, summary] = contents.split('\n\n');
  const sections = contents.slice(contents.indexOf('\n## '));
  return `# ampmesh\n\n> ${summary}\n\nllms-full.txt holds the whole manual in one file.\n${sections}`;
}

/** Turns each TypeScript block that a Python block follows into a pair of tabs, and likewise blocks with a `[label]`. */
export function addLanguageTabs(markdown: string): string {
  const body = '((?:(?!```).*\\n)*)```';
  const pair = new RegExp(`^\`\`\`ts\\n${body}\\n\\n\`\`\`python\\n${body}$`, 'gm');
  const labelled = new RegExp(`(?:^\`\`\`\\w+ \\[.+\\]\\n${body}\\n\\n){2,}`, 'gm');

  return markdown
    .replaceAll(labelled, '::: code-group\n\n$&:::\n\n')
    .replaceAll(pair, '::: code-group\n\n```ts [TypeScript]\n$1```\n\n```python [Python]\n$2```\n\n:::');
}
