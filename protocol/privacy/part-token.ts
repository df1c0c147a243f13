/**
 * A token with a rule attached, as `TOKEN~DAILY~NAME,NAME`. The node applies the rule to every agent that connects with
 * it, in any language.
 */
import * as z from 'zod';
import { AmpError } from '../errors.ts';
import { isDid } from '../identity/did.ts';
import { personNamePattern } from './identity.ts';

export interface PartRule {
  readonly audience?: readonly string[] | undefined;
  readonly daily?: number | undefined;
}

export const dailySchema = z.int().min(1).max(1_000_000_000);

/** The fields of a part in the state file. */
export const partRuleFields = {
  with: z
    .array(
      z
        .string()
        .refine((member) => isDid(member) || personNamePattern.test(member), 'must name a person or a group'),
    )
    .min(1)
    .max(28)
    .optional(),
  daily: dailySchema.optional(),
};

const fieldsSchema = z.object(partRuleFields);
/** `join` takes a token of up to 256 characters. */
const ruleLengthMax = 200;

/** Returns the token itself if the part has no rule. @throws AmpError AMP-1502 */
export function attachPartRule(
  token: string,
  part: { readonly with?: unknown; readonly daily?: unknown },
): string {
  const read = fieldsSchema.safeParse(part);
  if (!read.success) {
    const { path, message } = read.error.issues[0]!;
    throw new AmpError('AMP-1502', `${String(path[0])}: ${message}.`);
  }

  const { with: audience = [], daily = '' } = read.data;
  const rule = `~${daily}~${audience.join()}`;
  if (rule.length > ruleLengthMax) throw new AmpError('AMP-1502', 'with: the list is too long. Use a group.');
  return rule === '~~' ? token : token + rule;
}

/** Returns `undefined` for a token without a rule. */
export function splitPartToken(
  given: string,
): { readonly token: string; readonly rule: PartRule } | undefined {
  const [, token, daily, names] = /^([^~]+)~(\d{0,10})~([\w.@:,-]{0,200})$/.exec(given) ?? [];
  if (token === undefined) return undefined;
  return {
    token,
    rule: { audience: names ? names.split(',') : undefined, daily: daily ? Number(daily) : undefined },
  };
}
