/** Files that an LLM wrote as code blocks with a path, such as "```js src/app.js". */
import { Lexer, type Token, type Tokens } from 'marked';

export interface WrittenFile {
  readonly name: string;
  readonly text: string;
}

/** A relative path with an extension or a folder, or a capitalised name such as `Dockerfile`. */
const pathForm = /^(?:[\w.@-]+\/)*(?:[\w@-]*\.[\w.-]*\w|[A-Z]\w*file)$/;

/** Separates named code blocks from the rest. `hasCode` also counts blocks that stay in the text. */
export function extractFiles(markdown: string): { text: string; files: WrittenFile[]; hasCode: boolean } {
  const tokens = new Lexer().lex(markdown);
  const files = tokens.flatMap((token) => {
    const name = nameOf(token);
    return name === undefined ? [] : [{ name, text: `${(token as Tokens.Code).text}\n` }];
  });
  const rest = tokens.filter((token) => nameOf(token) === undefined).map((token) => token.raw);
  const hasCode = tokens.some((token) => token.type === 'code' && isProgram(token.lang));
  return { text: files.length === 0 ? markdown : rest.join('').trim(), files, hasCode };
}

function nameOf(token: Token): string | undefined {
  if (token.type !== 'code') return undefined;
  const last = (token as Tokens.Code).lang
    ?.split(/[\s=:]+/)
    .at(-1)
    ?.replaceAll(/["']/g, '');
  return last !== undefined && pathForm.test(last) && !last.split('/').includes('..') ? last : undefined;
}

function isProgram(language = ''): boolean {
  return !/^(|te?xt|plain(text)?|md|markdown|csv|json)(\s|$)/i.test(language);
}
