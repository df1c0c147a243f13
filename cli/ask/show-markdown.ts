/** Renders Markdown for a terminal, wrapping text and tables to its width. Output to a pipe is left unchanged. */
import { lexer, type Token, type Tokens } from 'marked';
import stringWidth from 'string-width';
import wrapAnsi from 'wrap-ansi';
import { inlineText } from '../../apps/jobs/answer/index.ts';
import { printable } from '../../client.ts';
import { fitTable } from '../terminal/table.ts';

export interface Screen {
  readonly isTTY?: boolean;
  /** Characters in a line. @default 80 */
  readonly columns?: number;
}

const columnsDefault = 80;
/** A longer line is hard to read (judgement). */
const columnsMax = 110;

export function showMarkdown(text: string, screen: Screen): string {
  const safe = printable(text);
  // A terminal whose size was never set has 0 columns.
  return screen.isTTY === true ? renderMarkdown(safe, screen.columns || columnsDefault) : safe;
}

export function renderMarkdown(text: string, columns = columnsDefault): string {
  return renderBlocks(lexer(text), Math.min(columnsMax, columns));
}

function renderBlocks(tokens: readonly Token[], columns: number, between = '\n\n'): string {
  return tokens
    .filter((token) => token.type !== 'space' && token.type !== 'def')
    .map((token) => renderBlock(token, columns))
    .join(between);
}

function renderBlock(token: Token, columns: number): string {
  switch (token.type) {
    case 'heading': {
      const title = inlineText(token);
      return token.depth > 2 ? title : `${title}\n${'─'.repeat(Math.min(columns, stringWidth(title)))}`;
    }
    case 'list':
      return renderList(token as Tokens.List, columns);
    case 'table':
      return renderTable(token as Tokens.Table, columns);
    case 'blockquote':
      return indent(renderBlocks(token.tokens ?? [], columns - 2), '│ ');
    case 'hr':
      return '─'.repeat(Math.min(columns, columnsDefault));
    case 'code':
      // Code keeps every character, so it is not wrapped.
      return indent(token.text as string, '  ');
    default:
      return wrap(inlineText(token), columns);
  }
}

function renderList(list: Tokens.List, columns: number): string {
  return list.items
    .map((item, at) => {
      let mark = '- ';
      if (list.ordered) mark = `${Number(list.start) + at}. `;
      else if (item.task) mark = `[${item.checked ? 'x' : ' '}] `;

      const tokens = item.tokens.filter((token) => token.type !== 'checkbox');
      const body = renderBlocks(tokens, columns - mark.length, item.loose ? '\n\n' : '\n');
      return mark + indent(body, ' '.repeat(mark.length)).slice(mark.length);
    })
    .join(list.loose ? '\n\n' : '\n');
}

function renderTable({ header, align, rows }: Tokens.Table, columns: number): string {
  const [head = [], ...body] = [header, ...rows].map((row) => row.map(inlineText));
  return fitTable(
    head,
    body,
    columns,
    align.map((alignment) => alignment ?? 'left'),
  );
}

function wrap(text: string, columns: number): string {
  return wrapAnsi(text, columns, { hard: true });
}

function indent(text: string, by: string): string {
  return text.replaceAll(/^(?=.)/gm, by);
}
