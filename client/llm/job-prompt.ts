/** What a model is told of a job: the request, its files, the parts of the answer, and what was said. */

import { oneLine } from '../../protocol/fence.ts';
import type { Contribution, JobConcern, RequirementStatus } from '../../protocol/job/job-view.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import type { Situation } from '../job/index.ts';
import type { Block } from './prompt.ts';

/** Larger files are named and not read: a model sees the beginning of a few pages at most. Judgement. */
const fileBytesMax = 4 * 1024 * 1024;

/** Types that hold no text; of others the bytes tell. */
const wordless = /^(image|audio|video|font)\/(?!svg)|^application\/(pdf|zip|vnd\.openxmlformats)/;

export function canBeShown({ bytes, mediaType }: FileReference): boolean {
  return bytes <= fileBytesMax && !wordless.test(mediaType);
}

/** The request and what came with it. */
export async function describeRequest(situation: Situation): Promise<readonly Block[]> {
  const { view } = situation;
  const files = await Promise.all(view.files.map((file) => quoteFile(file, situation)));
  const label = 'claims of the shared memory; a hypothesis is not verified';
  const known = view.context.known === undefined ? [] : [{ label, text: JSON.stringify(view.context.known) }];
  return [{ label: 'the request', text: view.goal, sender: { did: view.asker } }, ...known, ...files];
}

export async function quoteFile(file: FileReference, { read }: Pick<Situation, 'read'>): Promise<Block> {
  const label = `file ${oneLine(file.name, 100)} (${oneLine(file.mediaType, 60)}, ${file.bytes} bytes)`;
  if (file.bytes > fileBytesMax) return `(The ${label} is too large to be shown here.)`;
  const text = decodeSavedText(await read(file));
  // A zero byte stands in no text: pictures, archives, programs.
  if (text.slice(0, 4_096).includes('\0')) return `(The ${label} is no text and cannot be shown here.)`;
  const lineCount = text.trimEnd().split('\n').length;
  return { label: `${label}, ${lineCount} lines`, text };
}

/** The parts of the whole, each with who makes it. */
export function describeParts(situation: Situation, own: string): Block {
  const { view, standing } = situation;
  const stateOf = (one: RequirementStatus): string => {
    if (one.id === own) return 'yours';
    if (standing.some((part) => part.meets.includes(one.id))) return 'there';
    return view.providers.has(one.id) ? 'promised by somebody else' : 'promised by nobody';
  };
  const lines = view.requirements.map((one) => `${one.id}: ${oneLine(one.text, 200)} (${stateOf(one)})`);
  return { label: 'parts of the answer, each with its id', text: lines.join('\n') };
}

/** Numbered from 1, in the order given: by that number the model speaks of them. */
export function describeContributions(contributions: readonly Contribution[]): readonly Block[] {
  return contributions.map((one, at) => ({
    label: `contribution ${at + 1} by ${nameOf(one)}${one.meets.length === 0 ? '' : `, for ${one.meets.join(', ')}`}`,
    text: textOf(one.content),
    sender: { did: one.author },
  }));
}

export function describeConcern(concern: JobConcern, situation: Situation): Block {
  const by = situation.view.contributions.find((one) => one.author === concern.author);
  return {
    label: `concern of ${by === undefined ? 'another agent' : nameOf(by)} (${concern.severity})`,
    text: textOf(concern.content),
    sender: { did: concern.author },
  };
}

/** Prose as it is; of data what reads as text, else all of it. */
export function textOf(content: Contribution['content']): string {
  if (typeof content === 'string') return content;
  const text = content.markdown ?? content.text;
  return typeof text === 'string' ? text : JSON.stringify(content, null, 1);
}

function nameOf(one: Contribution): string {
  return oneLine(one.authorName ?? one.author.slice(-8), 64);
}

/** What a model says instead of a text, in one line. */
export const signalWords = { wait: 'WAIT FOR', cannot: 'CANNOT', unchanged: 'UNCHANGED' } as const;

/** What follows the word on the first line, when the answer begins with it; small models decorate it and talk on. */
export function lineAfter(word: string, text: string): string | undefined {
  return new RegExp(`^\\W*${word}\\b[\\s:*]*(.*)`).exec(text)?.[1]?.trim();
}
