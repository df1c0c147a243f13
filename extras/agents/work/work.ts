/**
 * The interface of a built-in agent's work module: a pure function that decides whether to offer, and a pure function
 * that does the work. With no network, clock or randomness, equal input gives a byte-identical contribution.
 */

import type { TableReading } from '../../../apps/documents/files/table/table.ts';
import type { FileForm } from './file-form.ts';

export type JsonValue =
  null | boolean | number | string | readonly JsonValue[] | { readonly [key: string]: JsonValue };

/** A file's metadata from a message, available before its bytes are fetched. */
export interface AttachmentFact {
  readonly name: string;
  readonly mediaType: string;
  /** Size of the file, in bytes. */
  readonly size: number;
  /** The file type detected from its first bytes. Set only if the file was inspected. */
  readonly form?: FileForm;
  /** Its first bytes, for modules that look inside. */
  readonly head?: Uint8Array;
}

export interface GivenFile {
  readonly name: string;
  readonly mediaType: string;
  /** The file's content. If `reading` is set, only its first bytes. */
  readonly bytes: Uint8Array;
  /** The summary of a table that is too large for memory. */
  readonly reading?: TableReading;
}

/** One result to report to the requester. `weight` (0–1) is its importance by the module's measure. */
export interface Finding {
  readonly text: string;
  readonly weight: number;
  readonly columns: readonly string[];
  /** Record numbers in the file, the header counted, as a spreadsheet shows them. At most 20. */
  readonly rows: readonly number[];
}

export interface OutputFile {
  readonly name: string;
  readonly mediaType: string;
  readonly bytes: Uint8Array;
}

/** A work module's result: Markdown for people, data for programs (at most 48 KiB as JSON), and files. */
export interface WorkedPart {
  readonly kind: string;
  readonly title: string;
  readonly markdown: string;
  readonly data: { readonly findings: readonly Finding[]; readonly [key: string]: unknown };
  readonly files: readonly OutputFile[];
}

/** A received contribution, with its message id and its author's display name. */
export interface ReceivedContribution extends WorkedPart {
  readonly id: string;
  readonly from: string;
}

export interface WorkInput {
  readonly intent: string;
  readonly attachments: readonly GivenFile[];
  /** Other agents' contributions so far, in order of arrival. Often empty. */
  readonly contributions: readonly ReceivedContribution[];
  /** Concerns others raised about this module's earlier contribution. */
  readonly concerns: readonly Concern[];
}

/** An objection to another agent's contribution, with the data needed to resolve it. */
export interface Concern {
  readonly about: string;
  readonly from: string;
  readonly text: string;
  readonly data: Readonly<Record<string, unknown>>;
}

/** The semantic similarity of two texts, −1 to 1. On the mesh it is the built-in embedder's cosine. */
export type Similarity = (left: string, right: string) => number;

/** An offer to help. A module returns `null` instead to make no offer. */
export interface Judgement {
  /** Names of the attachments that it would work on. */
  readonly reads?: readonly string[];
  /** Its contribution alone is the whole answer. */
  readonly suffices?: boolean;
  /** The confidence of the offer, from 0 to 1. */
  readonly confidence: number;
  readonly offer: string;
}

export interface WorkModule {
  readonly name: string;
  /** The kind of its contributions. */
  readonly kind: string;
  /** The capability text that the agent announces, and by which it is discovered. */
  readonly capability: string;
  readonly tags: readonly string[];
  /** Kinds of contribution without which it cannot begin; nothing when the intent and the files suffice. */
  readonly needs?: readonly string[];
  /** Kinds of contribution that this module uses as input. It runs again when one of them arrives. */
  readonly buildsOn: readonly string[];
  /** Kinds of contribution that this module uses if they arrive, but does not wait for. */
  readonly heeds?: readonly string[];
  /** A phrase that names this module's part of the answer. @default the capability */
  readonly provides?: string;
  /** Kinds that the job needs from other agents. They are reported as missing if none contributes them. */
  readonly wants?: readonly string[];
  /** For integrators: posts an early draft that meets no requirement, then the full part once its inputs exist. */
  readonly drafts?: boolean;
  /** A simulated delay before the first contribution, in ms at pace 1. It stands in for an LLM's latency. @default 0 */
  readonly workMs?: number;
  /** Kinds of contribution that it can judge. */
  readonly reviews?: readonly string[];
  /** The module can answer any question of its domain, so it may volunteer for unassigned requirements. */
  readonly answersAll?: boolean;
  /** If true, the module inspects the first bytes of files before offering, not only their names. */
  readonly looksInside?: boolean;
  /** Whether the module also reads the files attached to other agents' contributions. */
  readonly readsFiles?: boolean;
  judge(intent: string, attachments: readonly AttachmentFact[], similarity: Similarity): Judgement | null;
  work(input: WorkInput): WorkedPart;
  /** The option that the module votes for in a group decision. `undefined` abstains. */
  votes?(question: string, options: readonly string[]): string | undefined;
  /** Checks another agent's contribution against the input, and returns a concern if it finds a problem. */
  review?(contribution: ReceivedContribution, input: WorkInput): Concern | null;
}

/** Whether a key is safe to set on an object without prototype pollution. */
export function isSafeKey(key: string): boolean {
  return key !== '__proto__' && key !== 'constructor' && key !== 'prototype';
}

/** The largest `data` that fits into one message with its signature, context and Markdown. */
export const dataBytesMax = 48 * 1024;
/** Longer Markdown is truncated with a note. The data and files hold the rest. */
export const markdownCharsMax = 16 * 1024;

const encoder = new TextEncoder();

/** Shortens a contribution's `data` to {@link dataBytesMax} and its `markdown` to its limit, and notes any cut. */
export function finish(contribution: WorkedPart): WorkedPart {
  const { markdown } = contribution;
  return {
    ...contribution,
    data: fitData(contribution.data),
    markdown:
      markdown.length <= markdownCharsMax
        ? markdown
        : `${markdown.slice(0, markdown.lastIndexOf('\n', markdownCharsMax))}\n\n*Cut here; the files hold the rest.*\n`,
  };
}

/** A text file of a contribution. */
export function textFile(name: string, mediaType: string, text: string): OutputFile {
  return { name, mediaType, bytes: encoder.encode(text) };
}

/** Shorten the longest lists until the whole fits; `shortened` counts the cuts. */
function fitData(data: WorkedPart['data']): WorkedPart['data'] {
  const copy = JSON.parse(JSON.stringify(data)) as Record<string, unknown>;
  let cuts = 0;
  while (encoder.encode(JSON.stringify(copy)).length > dataBytesMax - 64) {
    const list = largestList(copy);
    if (list === null) return { findings: [], shortened: cuts + 1 };
    list.length = Math.floor(list.length / 2);
    cuts += 1;
  }
  return { ...copy, ...(cuts > 0 ? { shortened: cuts } : {}) } as WorkedPart['data'];
}

function largestList(value: unknown): unknown[] | null {
  let best: { list: unknown[]; chars: number } | null = null;
  const visit = (node: unknown): void => {
    if (typeof node !== 'object' || node === null) return;
    if (Array.isArray(node) && node.length > 0) {
      const chars = JSON.stringify(node).length;
      if (best === null || chars > best.chars) best = { list: node, chars };
      return;
    }
    for (const child of Object.values(node)) visit(child);
  };
  visit(value);
  return (best as { list: unknown[] } | null)?.list ?? null;
}
