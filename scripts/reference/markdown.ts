/** Markdown helpers for the generated reference pages. */

/** Returns a page with its title, a marker that it is generated, and its sections. */
export function renderPage(title: string, sections: readonly string[]): string {
  return `<!-- Generated from the source by "npm run schema". Do not edit. -->\n# ${title}\n\n${sections.join('\n\n')}\n`;
}

export function renderTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.map(escapeCell).join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}

/** Escapes pipes everywhere, and angle brackets outside code spans. */
function escapeCell(text: string): string {
  return text.replaceAll(/`[^`]*`|</g, (found) => (found === '<' ? '&lt;' : found)).replaceAll('|', '\\|');
}

export function code(value: unknown): string {
  return `\`${typeof value === 'string' ? value : JSON.stringify(value)}\``;
}
