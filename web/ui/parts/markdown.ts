/** Renders agents' Markdown as elements. HTML stays text, and images are loaded only from the job's own files. */
import { Lexer, type MarkedToken, type Token, type Tokens } from 'marked';
import { type ComponentChildren, h } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { parse } from 'sugar-high/core';
import { lang, languages } from 'sugar-high/lang';
import { type AgentsFile, FilePreview, findFile } from './agent-files.ts';
import { counted } from './format.ts';
import { CopyButton } from './icons.ts';
import { badge, button, div, li, para, pre, small, span, tag } from './tags.ts';

const stepChars = 30_000;
const entities: Readonly<Record<string, string>> = { '&lt;': '<', '&gt;': '>', '&amp;': '&', '&quot;': '"' };

/** The check of an answer puts this after a sentence that its source does not support. */
const unsupportedMark = '*(unsupported)*';
/** Longer code is not coloured, because it is parsed again for each piece of a streamed answer. */
const colouredCharsMax = 20_000;

interface ProseProps {
  readonly text: string;
  readonly files?: readonly AgentsFile[];
  /** Draws a citation such as `[1]`. */
  readonly cite?: ((number: number) => ComponentChildren) | undefined;
  /** Returns what a click on this paragraph does, if it names a source. */
  readonly findAction?: ((paragraph: string) => (() => void) | undefined) | undefined;
}
type Context = Required<Omit<ProseProps, 'text'>>;

export function Prose({ text, files = [], cite, findAction }: ProseProps) {
  const [length, setLength] = useState(stepChars);
  const drawn = useMemo(
    () => drawAll(Lexer.lex(text.slice(0, length)), { files, cite, findAction }),
    [text, length, files.length],
  );
  const rest = text.length - length;
  return div(
    'prose',
    drawn,
    rest > 0 && button(`Show more (${counted(rest, 'character')} left)`, () => setLength(2 * length)),
  );
}

function drawAll(tokens: readonly Token[], context: Context): ComponentChildren {
  const drawn: ComponentChildren[] = [];
  let before: Token[] = [];
  const drawEach = (some: readonly Token[]) => some.map((token) => draw(token as MarkedToken, context));
  for (const token of tokens) {
    if (token.type !== 'em' || token.raw !== unsupportedMark) before.push(token);
    else {
      const [earlier, sentence] = splitLastSentence(before);
      const title = 'The cited source does not support this sentence.';
      drawn.push(
        drawEach(earlier),
        tag('mark')({ class: 'unsupported', title }, drawEach(sentence)),
        badge('warning', 'unsupported'),
      );
      before = [];
    }
  }
  return [drawn, drawEach(before)];
}

function splitLastSentence(tokens: readonly Token[]): [readonly Token[], readonly Token[]] {
  const text = tokens
    .map(({ raw }) => raw)
    .join('')
    .trimEnd();
  let start =
    new Intl.Segmenter(undefined, { granularity: 'sentence' }).segment(text).containing(text.length - 1)
      ?.index ?? 0;
  let at = 0;
  for (; at < tokens.length && tokens[at]!.raw.length <= start; at += 1) start -= tokens[at]!.raw.length;
  const token = tokens[at];
  const earlier = tokens.slice(0, at);
  const later = tokens.slice(at + 1);
  if (token?.type !== 'text') return [earlier, tokens.slice(at)];
  const toText = (raw: string): Token => ({ type: 'text', raw, text: raw });
  return [
    [...earlier, toText(token.raw.slice(0, start))],
    [toText(token.raw.slice(start)), ...later],
  ];
}

/** `name` is a language or a file's extension. Returns `undefined` for an unknown one. */
export function colourLines(text: string, name: string) {
  const language = text.length > colouredCharsMax ? undefined : languages.find(({ id }) => id === lang(name));
  return (
    language &&
    parse(text, language.config).lines.map(({ tokens }) =>
      tokens.map(({ type, value }) => span(`token-${type}`, value)),
    )
  );
}

export function drawCode({ text, lang: label = '' }: Pick<Tokens.Code, 'text' | 'lang'>) {
  const [name = ''] = label.split(' ');
  const coloured = colourLines(text, name)?.map((line, at) => [at > 0 && '\n', line]);
  return div(
    'code-block',
    div('bar', span('grow cut', small(label)), h(CopyButton, { text, words: 'Copy the code' })),
    pre({ tabIndex: 0 }, coloured ?? text),
  );
}

function draw(token: MarkedToken, context: Context): ComponentChildren {
  const { files, cite } = context;
  const inner = 'tokens' in token && token.tokens !== undefined ? drawAll(token.tokens, context) : undefined;
  switch (token.type) {
    case 'heading':
      return tag(token.depth <= 2 ? 'h3' : 'h4')('', inner);
    case 'paragraph': {
      const plain = token.text.replaceAll(/\\(\W|_)/g, '$1');
      const action = context.findAction?.(plain);
      return para({ dir: 'auto' }, action ? button(plain, action, 'slight') : inner);
    }
    case 'strong':
    case 'em':
    case 'del':
    case 'blockquote':
    case 'br':
    case 'hr':
      return tag(token.type)('', inner);
    case 'code':
      return drawCode(token);
    case 'codespan':
      return tag('code')('', token.text);
    case 'list':
      return tag(token.ordered ? 'ol' : 'ul')(
        { start: token.start || undefined },
        drawAll(token.items, context),
      );
    case 'list_item':
      return li('', inner);
    case 'table': {
      const row = (cells: readonly Tokens.TableCell[]) =>
        tag('tr')(
          '',
          cells.map((cell) =>
            tag(cell.header ? 'th' : 'td')(
              { style: { textAlign: cell.align } },
              drawAll(cell.tokens, context),
            ),
          ),
        );
      return div(
        { class: 'scroll', tabIndex: 0 },
        tag('table')('', tag('tbody')('', [token.header, ...token.rows].map(row))),
      );
    }
    case 'link': {
      const { href } = token;
      return /^https?:\/\//i.test(href)
        ? tag('a')({ href, title: href, target: '_blank', rel: 'noreferrer' }, inner)
        : inner;
    }
    case 'image': {
      const file = findFile(files, token.href);
      return file?.mediaType.startsWith('image/') ? h(FilePreview, { file, alt: token.text }) : token.raw;
    }
    case 'text':
    case 'escape': {
      const text = token.text.replace(/&\w+;/g, (entity) => entities[entity] ?? entity);
      if (inner !== undefined || cite === undefined) return inner ?? text;
      // A line may break after a button, which would leave the full stop alone on the next line.
      return text.split(/(\[\d{1,4}\][.,;:!?)。]*)/).map((part, at) => {
        const [number, punctuation] = part.slice(1).split(']');
        return at % 2 === 0 ? part : span('cites', cite(Number(number)), punctuation);
      });
    }
    case 'space':
      return undefined;
    default:
      return token.raw;
  }
}
