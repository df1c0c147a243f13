/** The YAML reader for agent files, workflows, settings and scenarios. It tolerates pasted text, and locates every error. */
import {
  type Document,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  visit,
  type YAMLError,
} from 'yaml';

export interface YamlProblem {
  readonly line: number;
  readonly col: number;
  /** One or more sentences. */
  readonly what: string;
}

export interface YamlFile {
  readonly document: Document.Parsed;
  /** The text that was parsed. The ranges of the document's nodes refer to it. */
  readonly text: string;
  /** Values that a `#` cuts short, probably by accident. */
  readonly warnings: readonly YamlProblem[];
  positionOf(offset: number): Omit<YamlProblem, 'what'>;
  /** Locates a schema error by the path of its field. A missing field is located at its parent. */
  locate(path: readonly PropertyKey[], what: string): YamlProblem;
  /** The content as plain JSON data. */
  toJson(): unknown;
}

export interface YamlInit {
  /** Throws the caller's own error for invalid YAML. */
  readonly fail: (problem: YamlProblem) => never;
  /** Below these keys, a number such as `1.10` or `007` stays the text that was written. */
  readonly textKeys?: readonly string[];
}

const quoteAdvice = 'Put a text that holds {{…}}, ": ", "#" or a comma between quotes';

export function parseYamlFile(written: string, { fail, textKeys = [] }: YamlInit): YamlFile {
  const { text, document, lines } = parsePasted(written);
  function positionOf(offset: number) {
    const { line, col } = lines.linePos(offset);
    return { line: line || 1, col: col || 1 };
  }
  const [broken] = document.errors;
  if (broken !== undefined) fail({ ...positionOf(broken.pos[0]), what: describeSyntaxError(broken) });
  const warnings: YamlProblem[] = [];
  visit(document, {
    Pair(_, { key }) {
      if (isMap(key)) fail({ ...positionOf(key.range?.[0] ?? 0), what: `${quoteAdvice}.` });
    },
    Scalar(_, node, ancestors) {
      const { value, source = '', range } = node;
      const isText = () =>
        /^-?\d{16,}$/.test(source) ||
        ancestors.some(
          (ancestor) =>
            'key' in ancestor && isScalar(ancestor.key) && textKeys.includes(String(ancestor.key.value)),
        );
      if (typeof value === 'number' && String(value) !== source && isText()) node.value = source;
      const end = range?.[1] ?? 0;
      const comment =
        node.type === 'PLAIN' && /^[ \t]*(#(?:[^\s#]| \d).*)/.exec(text.slice(end, end + 80))?.[1];
      if (comment) {
        warnings.push({
          ...positionOf(end),
          what: `YAML reads "${comment}" as a comment, so the value is only "${source}". Put the whole text between quotes.`,
        });
      }
    },
  });
  return {
    document,
    text,
    warnings,
    positionOf,
    locate(path, what) {
      const node = document.getIn(path, true);
      const isQuoted =
        isScalar(node) &&
        node.type?.startsWith('QUOTE') &&
        /^(-?[\d.]+|true|false)$/.test(String(node.value));
      const hint = isQuoted ? ' The quotes make this value a text: remove them.' : '';
      return { ...positionOf(offsetOf(document.contents, path)), what: what + hint };
    },
    toJson() {
      try {
        return JSON.parse(JSON.stringify(document.toJS()));
      } catch (error) {
        const [reason] = (error as Error).message.split('\n');
        return fail({
          line: 1,
          col: 1,
          what: `${reason}. Write the value itself. If a text begins with "*", put it between quotes.`,
        });
      }
    },
  };
}

/** Formats a problem as `file:line:column: what`, which editors can jump to. */
export function describeYamlProblem(path: string, { line, col, what }: YamlProblem): string {
  return `${path}:${line}:${col}: ${what}`;
}

function parse(text: string) {
  const lines = new LineCounter();
  return {
    text,
    lines,
    document: parseDocument(text, { lineCounter: lines, merge: true, prettyErrors: false }),
  };
}

/** Removes a Markdown fence around the text, and no-break spaces where YAML needs spaces. Line numbers stay the same. */
function parsePasted(written: string) {
  let text = written.replaceAll(/\r\n?/g, '\n');
  if (text.trimStart().startsWith('```')) text = text.replaceAll(/^```.*/gm, '');
  const parsed = parse(text);
  if (!/[\u00a0\u202f]/.test(text)) return parsed;
  let isDamaged = parsed.document.errors.length > 0;
  visit(parsed.document, {
    Scalar(_, { type, source = '' }) {
      isDamaged ||= type === 'PLAIN' && /^([\w-]+:|-)?[\u00a0\u202f]|[\u00a0\u202f]$/.test(source);
    },
  });
  if (!isDamaged) return parsed;
  // Spaces that belong to YAML's syntax: indentation, and those after `:,{[` or before `}]#` or the end of a
  // line.
  const syntax =
    /^[\t \u00a0\u202f-]+|[:,{[][ \u00a0\u202f]+|(?<![ \u00a0\u202f])[ \u00a0\u202f]+(?=$|[}\]#])/gm;
  const repaired = parse(text.replaceAll(syntax, (found) => found.replaceAll(/[\u00a0\u202f]/g, ' ')));
  return repaired.document.errors.length > parsed.document.errors.length ? parsed : repaired;
}

function describeSyntaxError({ code, message }: YAMLError): string {
  if (code === 'DUPLICATE_KEY') {
    return 'This name appears twice, and names must be unique: rename or remove one.';
  }
  if (code === 'TAB_AS_INDENT') return 'Indent with spaces, not with tabs.';
  if (code === 'MULTIPLE_DOCS') return 'A file holds one document: remove the "---".';
  return `${message}. ${quoteAdvice}; close each bracket; begin the fields of one level in one column.`;
}

function offsetOf(node: unknown, [step, ...rest]: readonly PropertyKey[]): number {
  if (typeof step === 'number') return offsetOf(isSeq(node) ? node.items[step] : node, rest);
  const pair = isMap(node)
    ? node.items.find(({ key }) => isScalar(key) && String(key.value) === step)
    : undefined;
  if (pair !== undefined) return offsetOf(rest.length === 0 ? pair.key : pair.value, rest);
  return isNode(node) ? (node.range?.[0] ?? 0) : 0;
}
