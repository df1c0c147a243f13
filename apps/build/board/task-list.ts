/** Reads the tasks of a file: one for each line, or one for each open item of a Markdown list. */
import { lexer, type MarkedToken, type Token, type Tokens, walkTokens } from 'marked';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';

export interface TaskList {
  /** Not validated yet. */
  readonly tasks: readonly object[];
  /** The parts of a Markdown file that are no tasks, except for its headings and comments. */
  readonly skipped: readonly string[];
}

const frontMatter = /^---\n(?:[\w-]+:.*\n)(?:.*\n)*?---(?:\n|$)/;

/**
 * A file is Markdown if its name says so, or if it begins with a heading, a list, a comment or a code fence.
 * @throws AmpError AMP-1502 for a line with invalid JSON
 */
export function parseTaskList(content: string, fileName: string): TaskList {
  const text = content.replaceAll(/\r\n?/g, '\n');
  const body = text.replace(frontMatter, '');
  if (!/\.(md|mdx|markdown)$/i.test(fileName) && !beginsAsMarkdown(body)) {
    return { tasks: splitLines(text).map(parseLine), skipped: [] };
  }
  const blocks = lexer(body) as MarkedToken[];
  const hasList = blocks.some(({ type }) => type === 'list');
  const hasCheckboxes = blocks.some(containsCheckbox);
  const tasks: object[] = [];
  const skipped: string[] = [];

  function readItem(item: Tokens.ListItem): void {
    const own = removeComments(item.text, item.tokens).trim();
    const isStruckOut = lexer(own.split('\n')[0]!).every(
      (block) => block.type === 'paragraph' && block.tokens?.every(({ type }) => type === 'del'),
    );
    if (item.task === hasCheckboxes && !item.checked && !isStruckOut) return void tasks.push({ text: own });
    skipped.push(item.raw);
    if (hasCheckboxes) {
      for (const inner of listItems(item.tokens)) if (containsCheckbox(inner)) readItem(inner);
    }
  }

  for (const block of blocks) {
    if (block.type === 'list') {
      block.items.forEach(readItem);
    } else if (block.type === 'paragraph' && (!hasList || block.raw.startsWith('{"'))) {
      for (const line of splitLines(removeComments(block.raw, block.tokens))) tasks.push(parseLine(line));
    } else if (
      !['heading', 'space', 'hr', 'def'].includes(block.type) &&
      removeComments(block.raw, [block]).trim()
    ) {
      skipped.push(block.raw);
    }
  }
  return { tasks, skipped };
}

function beginsAsMarkdown(text: string): boolean {
  const [first] = lexer(text.trimStart().slice(0, 1_000));
  return ['heading', 'list', 'code'].includes(first?.type ?? '') || first?.raw.startsWith('<!--') === true;
}

function listItems(tokens: readonly Token[]): Tokens.ListItem[] {
  return tokens.flatMap((token) => (token.type === 'list' ? (token as Tokens.List).items : []));
}

function containsCheckbox(token: Token): boolean {
  if (token.type !== 'list_item') return listItems([token]).some(containsCheckbox);
  return token.task || listItems(token.tokens ?? []).some(containsCheckbox);
}

/** Uses the tokens, so that a comment inside code stays. */
function removeComments(text: string, tokens: Token[]): string {
  let rest = text;
  void walkTokens(tokens, ({ type, raw }) => {
    if (type === 'html') {
      for (const [comment] of raw.matchAll(/<!--.*?(?:-->|$)/gs)) rest = rest.replace(comment, '');
    }
  });
  return rest;
}

function splitLines(text: string): string[] {
  return text.split('\n').filter((line) => line.trim() !== '');
}

function parseLine(line: string): object {
  try {
    return line.trimStart().startsWith('{') ? JSON.parse(line) : { text: line };
  } catch (cause) {
    throw new AmpError('AMP-1502', `Nothing was added: ${oneLine(line, 80)} is not valid JSON.`, {}, cause);
  }
}
