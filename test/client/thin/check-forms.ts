/** Compares real values with the schemas that the reference publishes. */
import * as z from 'zod';
import { frameSchemas, handlers, methods } from '../../../client/thin/index.ts';
import { toCanonicalJson } from '../../../protocol/signing/canonical.ts';

/** A schema drops the fields that it lacks, so this also finds undocumented ones. */
function checkForm(what: string, schema: z.ZodType, value: unknown): void {
  const parsed = schema.safeParse(value);
  if (
    parsed.success &&
    toCanonicalJson([parsed.data ?? null]) === toCanonicalJson([value ?? null] as never)
  ) {
    return;
  }
  throw new Error(`${what} does not match its schema: ${JSON.stringify(value)}. ${parsed.error ?? ''}`);
}

export const checkResult = (method: string, result: unknown) =>
  checkForm(method, methods[method]!.result, result);

export function checkCall(frame: Readonly<Record<string, unknown>>): void {
  const handler = handlers[frame.method as keyof typeof handlers];
  const fields = { ...('fields' in handler && handler.fields), value: z.optional(handler.value) };
  checkForm(String(frame.method), frameSchemas.fromNode.call.extend(fields), frame);
}
