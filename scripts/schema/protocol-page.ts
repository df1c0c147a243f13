/** Generates the Markdown for each message type and error in `docs/reference/protocol.md` from their definitions in the code. */
import { type ErrorCode, errorTable } from '../../protocol/errors.ts';
import { exampleOf, messageTopics, messageTypes } from '../../protocol/message-types/index.ts';
import { errorCauses } from './error-causes.ts';
import { renderJobTables } from './job-tables.ts';

type Type = keyof typeof messageTypes;

/** The generated sections of `docs/reference/protocol.md`, by marker name. */
export function renderPageParts(): ReadonlyMap<string, string> {
  return new Map([['messages', renderMessages()], ...renderJobTables(), ['errors', renderErrors()]]);
}

/** Replaces the generated sections of a document, between `<!-- name -->` and `<!-- /name -->`. */
export function fillPage(page: string): string {
  return [...renderPageParts()].reduce((text, [name, part]) => {
    const [before, after] = text.split(new RegExp(`(?<=<!-- ${name} -->\n)[\\s\\S]*(?=<!-- /${name} -->)`));
    if (after === undefined)
      throw new Error(`The page has no marks "<!-- ${name} -->" and "<!-- /${name} -->".`);
    return `${before}${part}${after}`;
  }, page);
}

function renderMessages(): string {
  return Object.entries(messageTopics)
    .map(([title, types]) => `### ${title}\n\n${(Object.keys(types) as Type[]).map(renderType).join('\n')}`)
    .join('\n');
}

function renderType(type: Type): string {
  const { effect, fields: body } = messageTypes[type];
  const example = exampleOf(type);
  const more = Object.keys(body).filter((field) => !(field in example) && field !== 'terms');
  const fields = more.length === 0 ? '' : ` More fields: ${more.map((field) => `\`${field}\``).join(', ')}.`;
  return `#### ${type}\n\n\`\`\`json\n${JSON.stringify(example)}\n\`\`\`\n\n${effect}${fields}\n`;
}

function renderErrors(): string {
  const rows = (Object.keys(errorTable) as ErrorCode[]).map((code) => {
    const { name, todo } = errorTable[code];
    const cells = [code, `\`${name}\``, errorCauses[code], todo];
    return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  });
  return `| Code | Name | Cause | What to do |\n|---|---|---|---|\n${rows.join('\n')}\n`;
}
