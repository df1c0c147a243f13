/** Generates the reference of the options of skills, calls, coalitions and votes, from the comments of their types. */
import { readFileSync } from 'node:fs';
import { code, renderPage, renderTable } from './markdown.ts';

const source = ['types.ts', 'auction/coalition-types.ts', 'votes/vote-types.ts', 'request/types.ts']
  .map((file) => readFileSync(new URL(`../../client/define/${file}`, import.meta.url), 'utf8'))
  .join('\n');

export function renderOptionsPage(): string {
  return renderPage('Options of skills, calls, coalitions and votes', [
    'Names are those of TypeScript, and times are milliseconds. [Python](python.md) uses `snake_case` and seconds, as in `timeout=5`.',
    '## Skills',
    'The options of `defineSkill`. [Calls](calls.md) and [the guide to state](../durable.md) have the rules.',
    renderOptions('SkillInit'),
    'These options apply at the worker, so `skill.handle` can override them.',
    renderOptions('HandlerInit'),
    '## Calls',
    'The options of `call`, `stream`, `submit` and `tool`. [Calls](calls.md) has the rules.',
    renderOptions('CallInit', 'RequestOptions'),
    '## Coalitions',
    'The options and the result of `formCoalition`. [The guide](../coalitions.md) has the rules.',
    renderOptions('CoalitionOptions', 'RequestOptions'),
    renderResult('CoalitionResult'),
    '## Votes',
    'The options and the result of `decide`. [The guide](../votes.md) has the rules.',
    renderOptions('VoteInit'),
    renderResult('VoteResult'),
  ]);
}

function renderOptions(...types: string[]): string {
  const rows = types
    .flatMap(listMembers)
    .map(({ name, isOptional, text, fallback }) => [code(name), isOptional ? fallback : 'required', text]);
  return renderTable(['Option', 'Default', 'Description'], rows);
}

function renderResult(type: string): string {
  const rows = listMembers(type).map(({ name, text }) => [code(name), text]);
  return renderTable(['Field of the result', 'Description'], rows);
}

/** Reads the formatted text of an interface, whose own members are indented by two spaces. */
function listMembers(type: string) {
  const body = new RegExp(`^export interface ${type}\\b.*?^}`, 'ms').exec(source)?.[0];
  if (body === undefined) throw new Error(`There is no interface ${type}.`);

  // Captures the doc comment, the name and the `?` of each member of an interface.
  const members = body.matchAll(/^ {2}(?:\/\*\*(.*?)\*\/\s+)?(?:readonly )?(\w+)(\??)[:(]/gms);
  return [...members].map(([, comment = '', name, mark]) => {
    const plain = comment.replaceAll(/\s*\n\s*\*?\s*/g, ' ');
    const [text = '', fallback = ''] = plain.split('@default').map((part) => part.trim());
    if (text === '') throw new Error(`${type}.${name} needs a comment for the reference.`);
    return { name, isOptional: mark === '?', text, fallback };
  });
}
