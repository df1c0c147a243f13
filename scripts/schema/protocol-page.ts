/** Generates the Markdown for each message type in `docs/reference/protocol.md` from its definition in the code. */
import { exampleOf, messageTopics, messageTypes } from '../../protocol/message-types/index.ts';
import { renderJobTables } from './job-tables.ts';

type Type = keyof typeof messageTypes;

/** The generated sections of `docs/reference/protocol.md`, by marker name. */
export function renderPageParts(): ReadonlyMap<string, string> {
  return new Map([['messages', renderMessages()], ...renderJobTables()]);
}

/** Replaces the generated sections of a document, between `<!-- name -->` and `<!-- /name -->`. */
export function fillPage(page: string): string {
  return [...renderPageParts()].reduce((text, [name, part]) => {
    const [before, after] = text.split(new RegExp(`(?<=<!-- ${name} -->\n)[\\s\\S]*(?=<!-- /${name} -->)`));
    if (after === undefined) {
      throw new Error(`The page has no marks "<!-- ${name} -->" and "<!-- /${name} -->".`);
    }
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
