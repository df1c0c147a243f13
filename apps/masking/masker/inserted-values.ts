/** Finds the values that a one-line `INSERT` statement gives to a column of credentials. */
import { placeholder } from './fields.ts';
import type { FoundCredential } from './found-credential.ts';

const statement = /insert into [^\s(]{1,200} ?\(([^()\r\n]{1,4096})\) ?values/gi;
const secretColumn = /\w{0,80}(?:pass(?:word|wd)(?:_hash)?|pwd|secret|token|api_?key)\b/i;

export function* findInsertedValues(text: string): Generator<FoundCredential> {
  const statements = [...text.matchAll(statement)];
  for (const [at, match] of statements.entries()) {
    const fields = match[1]!.split(',').map((column) => secretColumn.exec(column)?.[0]);
    if (!fields.some(Boolean)) continue;

    const offset = match.index + match[0].length;
    for (const { column, index, value } of listStrings(text.slice(offset, statements[at + 1]?.index))) {
      const field = fields[column];
      if (field !== undefined && value !== '' && !placeholder.test(value)) {
        yield { start: offset + index, end: offset + index + value.length, kind: 'assignment', field };
      }
    }
  }
}

/** The string literals of rows such as `(1, 'a'), (2, hash('b'))`, up to the end of the statement. */
function* listStrings(rows: string) {
  let depth = 0;
  let column = 0;
  for (const { 0: token, 1: value, index } of rows.matchAll(/'((?:[^'\\\n]|''|\\.){0,4096})'|[(),;\n]/g)) {
    if (token === ';' || token === '\n') return;
    if (value !== undefined && depth > 0) yield { column, index: index + 1, value };
    if (token === '(') depth += 1;
    if (token === ')') depth -= 1;
    if (token === ',' && depth <= 1) column = depth === 0 ? 0 : column + 1;
  }
}
