/** A flow or its rules as YAML: each mistake is told with file, line and column. */
import { statSync } from 'node:fs';
import { isMap, isScalar, LineCounter, parseDocument, visit, type YAMLError } from 'yaml';
import { offsetOf, readSaved } from '../../agents/yaml/read-agent-file.ts';
import { reasonOf } from '../../client/connection/index.ts';
import { FlowMistakes, flowNameForm, type WrittenFlow } from '../../client/workflow/index.ts';
import { AmpError } from '../../protocol/errors.ts';

export interface FlowFile<Written = WrittenFlow> {
  readonly written: Written;
  /** What `check` answers. @throws AmpError AMP-2601 with the places of the mistakes that it finds. */
  located<Value>(check: (written: Written) => Value): Value;
}

const bytesMax = 2 ** 20;
const toldMax = 20;
const quoteAdvice = 'Put a text that holds {{…}}, ": ", "#" or a comma between quotes';

export function readFlowFile<Written = WrittenFlow>(path: string): FlowFile<Written> {
  if ((statSync(path, { throwIfNoEntry: false })?.size ?? 0) > bytesMax)
    throw new AmpError('AMP-2601', `${path} has over 1 MiB: give long texts by --attach.`);
  return parseFlowText(readSaved(path, 'The file'), path);
}

export function parseFlowText<Written = WrittenFlow>(text: string, path: string): FlowFile<Written> {
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, merge: true, prettyErrors: false });
  function fail(all: readonly (readonly [offset: number, what: string])[]): never {
    const mistakes = all
      .toSorted(([a], [b]) => a - b)
      .map(([offset, what]) => ({ ...lines.linePos(offset), what }));
    const told = mistakes
      .slice(0, toldMax)
      .map(({ line, col, what }) => `\n${path}:${line || 1}:${col || 1}: ${what}`);
    const count = all.length === 1 ? 'A mistake' : `${all.length} mistakes`;
    throw new AmpError('AMP-2601', `${count}:${told.join('')}\n`, { file: path, mistakes });
  }
  const [broken] = document.errors;
  if (broken !== undefined) fail([[broken.pos[0], describeBroken(broken)]]);
  visit(document, {
    Pair(_, { key }) {
      if (isMap(key)) fail([[key.range?.[0] ?? 0, `${quoteAdvice}.`]]);
    },
    // Version 1.10 is not version 1.1, nor is ticket 007 ticket 7.
    Scalar(_, node, above) {
      const isData = above.some(
        (one) =>
          'key' in one && isScalar(one.key) && ['set', 'each', 'options'].includes(String(one.key.value)),
      );
      if (isData && typeof node.value === 'number' && String(node.value) !== node.source)
        node.value = node.source;
    },
  });
  let written: Written;
  try {
    written = JSON.parse(JSON.stringify(document.toJS()));
  } catch (error) {
    fail([
      [
        0,
        `${reasonOf(error).split('\n')[0]}. Write the value itself, and a text that begins with "*" between quotes.`,
      ],
    ]);
  }
  return {
    written,
    located(check) {
      try {
        return check(written);
      } catch (error) {
        if (!(error instanceof FlowMistakes)) throw error;
        return fail(error.mistakes.map((one) => [offsetOf(document.contents, one.path), one.what]));
      }
    },
  };
}

function describeBroken({ code, message }: YAMLError): string {
  if (code === 'DUPLICATE_KEY') return 'This name stands here twice: rename or remove one.';
  if (code === 'TAB_AS_INDENT') return 'Indent with spaces, not with tabs.';
  if (code === 'MULTIPLE_DOCS') return 'A file holds one flow: remove the "---".';
  return `${message}. ${quoteAdvice}; close each bracket; begin the fields of one level in one column.`;
}

/** `--set name=value`; a value is always a text. @throws AmpError AMP-1502 */
export function readSetFlags(all: readonly string[] = []): Record<string, string> {
  return Object.fromEntries(
    all.map((one) => {
      const [name = '', ...value] = one.split('=');
      if (value.length === 0 || !flowNameForm.test(name))
        throw new AmpError('AMP-1502', `--set takes NAME=VALUE, such as version=1.4, not "${one}".`);
      return [name, value.join('=')];
    }),
  );
}
