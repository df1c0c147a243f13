/** Collects runs of formatted text into paragraphs. Every reader of a format with flowing text writes through it. */
import type { Block } from './extracted.ts';
import { type Script, writeScript } from './notation.ts';

export interface Format {
  readonly script?: Script | undefined;
  readonly isStruck?: boolean | undefined;
}

export class Flow {
  blocks: Block[] = [];
  page: number | undefined;
  /** Makes the current paragraph a heading. */
  level: number | undefined;
  /** The bullet or number of the current paragraph. It is dropped if the paragraph stays empty. */
  marker = '';
  #text = '';
  #run = '';
  #format: Format = {};

  write(text: string, format: Format = {}): void {
    const changesStrike = Boolean(format.isStruck) !== Boolean(this.#format.isStruck);
    if (format.script !== this.#format.script || changesStrike) this.#endRun();
    this.#format = format;
    this.#run += text;
  }

  /** Ends the text so far, for example at a page break. `level` stays. */
  flush(): void {
    this.#endRun();
    const text = this.#text
      .replaceAll(/[\u2010\u2011]/g, '-')
      .replaceAll(/[^\S\n\t]+/g, ' ')
      .replaceAll(/\s+/g, (space) => (space.includes('\n') ? '\n' : space))
      .trim();
    this.#text = '';
    if (text === '') return;
    this.blocks.push({ page: this.page, level: this.level, text: `${this.marker} ${text}`.trimStart() });
    this.marker = '';
  }

  endParagraph(): void {
    this.flush();
    this.level = undefined;
    this.marker = '';
  }

  add(blocks: readonly Block[]): void {
    this.flush();
    for (const block of blocks) this.blocks.push(block);
  }

  /** Returns what `read` writes, such as a table cell or a text box. The current paragraph stays open. */
  capture(read: () => void): Block[] {
    const outer = [this.blocks, this.level, this.marker, this.#text, this.#run, this.#format] as const;
    this.blocks = [];
    this.level = undefined;
    this.marker = '';
    this.#text = '';
    this.#run = '';
    read();
    this.flush();
    const { blocks } = this;
    [this.blocks, this.level, this.marker, this.#text, this.#run, this.#format] = outer;
    return blocks;
  }

  #endRun(): void {
    const text = writeScript(this.#run, this.#format.script);
    this.#text += this.#format.isStruck && text.trim() !== '' ? text.replace(/\S(.*\S)?/s, '~~$&~~') : text;
    this.#run = '';
  }
}

export const linesOf = (blocks: readonly Block[]): string[] =>
  blocks
    .flatMap((block) => ('rows' in block ? [...block.header, ...block.rows] : block))
    .map(({ text }) => text);

/** Text outside the body, such as a page header, as one paragraph that says what it is. */
export function labelled(label: string, blocks: readonly Block[], page?: number): Block[] {
  return blocks.length === 0 ? [] : [{ page, text: `${label} ${linesOf(blocks).join('\n')}` }];
}

/** Appends page headers, footers, notes and comments, each once. They belong to no section. */
export function appendMargins(body: readonly Block[], margins: readonly Block[]): Block[] {
  const distinct = new Map(margins.map((block) => [linesOf([block]).join(), block]));
  return [...body, { level: 1, isLabel: true, text: '' }, ...distinct.values()];
}

export const withPage = (blocks: readonly Block[], page: number | undefined): Block[] =>
  blocks.map((block) =>
    'rows' in block
      ? {
          ...block,
          header: block.header.map((row) => ({ ...row, page })),
          rows: block.rows.map((row) => ({ ...row, page })),
        }
      : { ...block, page },
  );

/** The script of text that stands above or below the baseline. */
export function scriptOfRise(rise: number): 'super' | 'sub' | undefined {
  if (rise > 0) return 'super';
  return rise < 0 ? 'sub' : undefined;
}
