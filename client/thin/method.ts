/** A row in the table of methods. */
import type * as z from 'zod';
import type { RunningAgent } from '../define/index.ts';
import type { Queue } from '../queue/index.ts';
import type { OpenHandler } from './agent-calls.ts';
import type { HandlerName } from './handlers.ts';
import type { SkillFinder } from './skill-finder.ts';
import type { Thoughts } from './thoughts.ts';

export interface MethodContext {
  readonly self: RunningAgent;
  readonly skills: SkillFinder;
  /** Aborted by the agent's `call_cancel`. */
  readonly signal: AbortSignal;
  readonly cancel: () => void;
  /** The handler that `within` names. */
  readonly handler: OpenHandler | undefined;
  readonly thoughts: Thoughts;
  /** Calls a handler of the agent for this request. */
  readonly callBack: (method: HandlerName, value?: unknown) => Promise<unknown>;
  /** Runs another method as a part of this request, in the current scope. */
  readonly callMethod: (name: string, value: unknown, signal: AbortSignal) => Promise<unknown>;
  readonly openQueue: (name: string) => Queue;
  readonly report: (error: unknown) => void;
  /** Counts a value that the call holds until its reply. The call is cancelled if the agent then holds too much. */
  readonly hold: (value: unknown) => Promise<void>;
}

export interface Method {
  readonly summary: string;
  /** The fields of the call's `value`. Without them, `self` checks the value as a whole. */
  readonly value: z.ZodRawShape | undefined;
  readonly result: z.ZodType;
  readonly run: (value: never, context: MethodContext) => Promise<unknown>;
}

/** The types of the library have no `undefined` in optional fields, and JSON has none either. */
export type Given<Shape extends z.ZodRawShape> = {
  [Key in keyof z.infer<z.ZodObject<Shape>>]: Exclude<z.infer<z.ZodObject<Shape>>[Key], undefined>;
};

export function method<Shape extends z.ZodRawShape>(
  summary: string,
  value: Shape,
  result: z.ZodType,
  run: (value: Given<Shape>, context: MethodContext) => Promise<unknown>,
): Method {
  return { summary, value, result, run };
}
