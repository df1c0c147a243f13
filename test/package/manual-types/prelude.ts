/** The names that the manual's TypeScript blocks use without declaring them. They stand for the reader's own code. */

import type { LanguageModel } from 'ai';
import type { AgentDefinition, AgentKey, Self } from 'ampmesh';
import { defineSkill, defineTopic } from 'ampmesh';
import type { Agent, Expert } from 'ampmesh/client';
import * as z from 'zod';
import type { CoalitionOptions } from '../../../client/define/auction/coalition-types.ts';

export { default as assert } from 'node:assert/strict';
export { generateText } from 'ai';

/** A block that ends with a comma has some of these options. */
export type Options = Partial<AgentDefinition & CoalitionOptions<{ first: string }, Self> & Expert>;

export declare const self: Self;
export declare const agent: Agent;
export declare const key: AgentKey;
export declare const url: string;
export declare const token: string;

export declare const auditor: AgentDefinition;
export declare const classifier: AgentDefinition;
export declare const inbox: AgentDefinition;
export declare const policy: AgentDefinition;
export declare const sorter: AgentDefinition;

export const Part = z.object({ name: z.string() });
export const Query = z.object({ text: z.string() });
export const Receipt = z.object({ id: z.string() });
const Money = z.object({ euros: z.number() });
const Team = z.object({ team: z.string() });

const about = { name: 'skill', description: 'Does its work' };
export const advise = defineSkill(about);
export const audit = defineSkill({ ...about, input: Query, output: Money });
export const book = defineSkill({ ...about, input: Query, output: Receipt });
export const cancel = defineSkill({ ...about, input: Receipt });
export const classify = defineSkill({ ...about, input: Query, output: Team });
export const convert = defineSkill({ ...about, input: Query, output: Money });
export const research = defineSkill(about);
export const settle = defineSkill(about);
export const drafts = defineTopic('drafts', Query);
export const orders = defineTopic('orders', Part);

export declare const claim: string;
export declare const model: LanguageModel;
export declare const numbers: { first: number };
export declare const prompt: string;
export declare const question: string;
export declare const server: string;
export declare const tickets: z.infer<typeof Query>[];
export declare const trip: z.infer<typeof Query>;
export declare const voters: string[];

export declare function askMyModel(
  system: string | undefined,
  prompt: string,
  signal?: AbortSignal,
): Promise<string>;
export declare function confirm(order: z.infer<typeof Part>): Promise<void>;
export declare function drain(server: string): Promise<void>;
export declare function findParts(query: z.infer<typeof Query>): AsyncIterable<z.infer<typeof Part>>;
export declare function place(
  part: z.infer<typeof Part>,
  caller: unknown,
  signal: AbortSignal,
): z.infer<typeof Receipt>;
export declare function probe(subject: string): Promise<string>;
export declare function review(draft: z.infer<typeof Query>): Promise<void>;
export declare function shrink(file: string, signal: AbortSignal): Promise<string>;
export declare function undrain(server: string): Promise<void>;
export declare function writeChapter(earlier: readonly string[]): Promise<string>;

export declare class PQueue {
  constructor(options: { concurrency: number });
  add<Result>(job: () => Promise<Result>): Promise<Result>;
}
