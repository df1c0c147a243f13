/** The format of the file that holds a share's rule. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { isDid } from '../../protocol/identity/did.ts';
import { personNamePattern } from '../../protocol/privacy/index.ts';

const namesMax = 256;
export const audienceListSchema = z
  .array(
    z
      .string({ error: 'must be the name of a person or a group, or a DID' })
      .refine((member) => isDid(member) || personNamePattern.test(member), {
        error: 'must be the lower-case name of a person or a group, or a DID',
      }),
  )
  .max(namesMax, { error: `must have at most ${namesMax} entries; use a group` });

export const ruleSchema = z.object({
  audience: audienceListSchema.optional(),
  readers: audienceListSchema.optional(),
  allowsHosted: z.boolean().optional(),
  admitsTeam: z.boolean().optional(),
});
/** `given` is the rule with which the owner was started. */
const fileSchema = z.object({ given: ruleSchema, rule: ruleSchema });

export const audienceFileOf = (agentFolder: string) => join(agentFolder, 'audience.json');

/** Returns `undefined` for an agent that shares no folder. */
export function readAudienceFile(agentFolder: string): z.infer<typeof fileSchema> | undefined {
  const file = audienceFileOf(agentFolder);
  return existsSync(file) ? fileSchema.parse(JSON.parse(readFileSync(file, 'utf8'))) : undefined;
}
