/** Converts Markdown to plain text. */
import { lexer, type Token, type Tokens } from 'marked';
import { printable } from '../../../protocol/formatting/printable.ts';

/** Returns the first paragraph, heading or list as one line of plain text. */
export function firstParagraph(markdown: string): string {
  const first = lexer(printable(markdown)).find((token) => 'tokens' in token || 'items' in token);
  return (first === undefined ? markdown : blockText(first)).replaceAll(/\s+/g, ' ').trim();
}

function blockText(token: Token): string {
  if (token.type !== 'list') return inlineText(token);
  const { items, ordered, start } = token as Tokens.List;
  const bullet = (index: number) => (ordered ? `${Number(start) + index}.` : '-');
  return items.map((item, index) => [bullet(index), ...item.tokens.map(blockText)].join(' ')).join(' ');
}

/** Returns the inline text of a token without Markdown syntax. */
export function inlineText(token: Token | Tokens.TableCell): string {
  if ('type' in token) {
    if (token.type === 'image') return `(picture: ${[token.text, token.href].filter(Boolean).join(', ')})`;
    if (token.type === 'link' && token.text !== token.href) return `${childText(token)} (${token.href})`;
    if (token.type === 'br') return '\n';
  }
  return childText(token);
}

function childText(token: Token | Tokens.TableCell): string {
  if ('tokens' in token && token.tokens !== undefined) return token.tokens.map(inlineText).join('');
  const text = 'text' in token ? String(token.text) : token.raw;
  return 'type' in token && token.type === 'codespan' ? text : readEntities(text);
}

const entities: Readonly<Record<string, string>> = { lt: '<', gt: '>', amp: '&', quot: '"', '#39': "'" };

function readEntities(text: string): string {
  return text.replaceAll(/&(lt|gt|amp|quot|#39);/g, (_, name: string) => entities[name]!);
}
