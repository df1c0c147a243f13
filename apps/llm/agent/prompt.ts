/**
 * Builds prompts that quote untrusted text safely and fit a context window. Trusted text is never cut. Quoted text goes
 * in a fence that it cannot close, labelled with its source. If needed, the longest quoted texts are truncated first.
 */
import { type ForeignText, fenceText } from '../../../protocol/models/fence.ts';
import type { ModelImage } from './model.ts';

/** A piece of a prompt: trusted text, or quoted text from another source. */
export type Block = string | QuotedText;

export interface QuotedText {
  /** A one-line description of the text's source. */
  readonly label: string;
  readonly text: string;
  readonly sender?: ForeignText['sender'];
  /** An image that is sent beside the prompt. `text` is then only its placeholder. */
  readonly image?: ModelImage;
}

/** Join the blocks to a prompt of at most `tokenCountMax` tokens, as far as own words allow. */
export function composePrompt(blocks: readonly Block[], tokenCountMax: number): string {
  const sizes = blocks.filter((block) => typeof block !== 'string').map((block) => countTokens(block.text));
  const share = shareOut(sizes, tokenCountMax - measureBlocks(blocks).least);
  return blocks.map((block) => (typeof block === 'string' ? block : quoteText(block, share))).join('\n\n');
}

/** Tokens of the prompt with all of others' text left out, and with none left out. */
export function measureBlocks(blocks: readonly Block[]): { readonly least: number; readonly whole: number } {
  let least = 0;
  let quoted = 0;
  for (const block of blocks) {
    if (typeof block === 'string') least += countTokens(block) + 1;
    else {
      least += countTokens(`${block.label}${JSON.stringify(block.sender ?? '')}`) + frameTokenCount;
      if (block.image !== undefined) least += imageTokenCount;
      quoted += countTokens(block.text);
    }
  }
  return { least, whole: least + quoted };
}

/** The tokens needed for one text's fences and its truncation note. */
const frameTokenCount = 24;
/** Providers count between a few hundred and 1,600 tokens for an image. */
const imageTokenCount = 1_000;

export function listImages(blocks: readonly Block[]): readonly ModelImage[] {
  return blocks.flatMap((block) => (typeof block === 'string' ? [] : (block.image ?? [])));
}

/** Returns the largest per-text limit with which all texts fit into `total`. Shorter texts stay whole. */
export function shareOut(sizes: readonly number[], total: number): number {
  let left = Math.max(0, total);
  const rising = [...sizes].sort((a, b) => a - b);
  for (const [at, size] of rising.entries()) {
    const share = Math.floor(left / (rising.length - at));
    if (size > share) return share;
    left -= size;
  }
  return Number.POSITIVE_INFINITY;
}

/** One text in its fence, cut to `tokenCountMax`. */
export function quoteText({ label, text, sender }: QuotedText, tokenCountMax: number): string {
  const kept = clipToTokens(text, tokenCountMax);
  const rest = text.length - kept.length;
  const note = rest === 0 ? '' : `\n(${rest} more characters are left out here)`;
  return `${fenceText({ text: kept, origin: label, sender })}${note}`;
}

/** Estimates tokens conservatively for any model: four ASCII characters or one other character per token. */
export function countTokens(text: string): number {
  if (!/[\u0080-\uffff]/.test(text)) return Math.ceil(text.length / 4);

  let quarters = 0;
  for (let at = 0; at < text.length; at += 1) quarters += text.charCodeAt(at) < 128 ? 1 : 4;
  return Math.ceil(quarters / 4);
}

/** The beginning of a text, cut at the end of a line where there is one. */
export function clipToTokens(text: string, tokenCountMax: number): string {
  let quarters = 0;
  for (let at = 0; at < text.length; at += 1) {
    quarters += text.charCodeAt(at) < 128 ? 1 : 4;
    if (quarters <= tokenCountMax * 4) continue;
    const lineEnd = text.lastIndexOf('\n', at);
    return text.slice(0, lineEnd > at / 2 ? lineEnd : at).replace(/[\ud800-\udbff]$/, '');
  }
  return text;
}
