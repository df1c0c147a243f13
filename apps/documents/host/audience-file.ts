/** The rule of a shared folder, in a file that `ampmesh access set` changes while the owner runs. */
import { existsSync, readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { writePrivateFile } from '../../../node/internal.ts';
import { isDid } from '../../../protocol/did.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type AudienceRule, personNamePattern } from '../../../protocol/privacy/index.ts';
import { describeRule } from '../client/index.ts';

const namesMax = 256;
export const audienceListSchema = z
  .array(
    z
      .string({ error: 'must be the name of a person or a group, or a DID' })
      .refine((one) => isDid(one) || personNamePattern.test(one), {
        error: 'must be the lower-case name of a person or a group, or a DID',
      }),
  )
  .max(namesMax, { error: `must have at most ${namesMax} entries; use a group` });

const ruleSchema = z.object({
  audience: audienceListSchema.optional(),
  readers: audienceListSchema.optional(),
  allowsHosted: z.boolean().optional(),
});
/** `given` is the rule with which the owner was started. */
const fileSchema = z.object({ given: ruleSchema, rule: ruleSchema });

const fileOf = (agentFolder: string) => join(agentFolder, 'audience.json');

/** Also true for a damaged file. */
export const hasAudienceFile = (agentFolder: string) => existsSync(fileOf(agentFolder));

/** @throws AmpError AMP-1502 */
export function readAudienceFlag(flag: string, text: string | undefined): string[] | undefined {
  if (text === undefined) return undefined;
  const read = audienceListSchema.safeParse(text.split(',').flatMap((one) => one.trim() || []));
  if (read.success) return read.data;
  throw new AmpError('AMP-1502', `${flag} ${read.error.issues[0]!.message}.`);
}

/** Returns `undefined` for an agent that shares no folder. */
export function readAudienceFile(agentFolder: string): z.infer<typeof fileSchema> | undefined {
  const file = fileOf(agentFolder);
  return existsSync(file) ? fileSchema.parse(JSON.parse(readFileSync(file, 'utf8'))) : undefined;
}

export function writeAudienceFile(agentFolder: string, given: AudienceRule, rule: AudienceRule): void {
  writePrivateFile(fileOf(agentFolder), `${JSON.stringify({ given, rule }, null, 2)}\n`);
  // Other shares watch the agents' folders, and rescan now in case they contain this folder.
  utimesSync(agentFolder, new Date(), new Date());
}

/** Applies options that the owner has just typed. Unlike those of a restart, they replace what `access set` chose. */
export function changeAudienceFile(agentFolder: string, typed: AudienceRule): void {
  const before = readAudienceFile(agentFolder);
  const change = Object.fromEntries(Object.entries(typed).filter(([, value]) => value !== undefined));
  if (before === undefined || (typed.audience ?? before.rule.audience) === undefined) return;
  writeAudienceFile(agentFolder, { ...before.given, ...change }, { ...before.rule, ...change });
}

/**
 * Returns a function that reads the current rule. A restart gives nobody their access back, and a
 * forgotten option opens nothing. While the file is damaged, nobody may read. A new share without an audience
 * starts with the rule of the `enclosing` private folder.
 */
export function openAudienceFile(
  agentFolder: string,
  given: AudienceRule,
  warn: (line: string) => void,
  enclosing?: AudienceRule,
) {
  if (given.audience === undefined && (given.readers !== undefined || given.allowsHosted === false))
    throw new AmpError(
      'AMP-1502',
      'Only a private folder can limit its LLMs. Name its audience with `with`.',
    );
  const read = () => {
    try {
      return readAudienceFile(agentFolder);
    } catch {
      return 'damaged';
    }
  };
  const before = read();
  if (before === 'damaged')
    warn(`refuses everybody, because ${fileOf(agentFolder)} is damaged. Delete it, and start again.`);
  else {
    const first = (given.audience === undefined && enclosing) || given;
    const kept = mergeRule(before ?? { given, rule: first }, given);
    writeAudienceFile(agentFolder, kept.given, kept.rule);
    if (!isSame(kept.rule, ruleSchema.parse(given)))
      warn(
        `keeps the folder's earlier rule, and not that of its options: it ${describeRule(kept.rule)}. Change it with \`ampmesh access set\`.`,
      );
  }
  return (): AudienceRule => {
    const now = read();
    return typeof now === 'object' ? now.rule : { audience: [] };
  };
}

const isSame = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);

/** Applies only what has changed in the options since the last start, and keeps out whom `access set` has removed. */
function mergeRule(before: { given: AudienceRule; rule: AudienceRule }, options: AudienceRule) {
  const given = {
    audience: options.audience ?? before.given.audience,
    readers: options.readers,
    allowsHosted: options.allowsHosted ?? before.given.allowsHosted,
  };
  function mergeList(field: 'audience' | 'readers') {
    const [earlier, current] = [before.given[field], before.rule[field]];
    // An open folder closes again as soon as an option names an audience.
    if (current === undefined && field === 'audience') return options.audience;
    if (isSame(given[field], earlier)) return current;
    return given[field]?.filter((name) => current?.includes(name) || !earlier?.includes(name));
  }
  const allowsHosted =
    given.allowsHosted === before.given.allowsHosted ? before.rule.allowsHosted : given.allowsHosted;
  return { given, rule: { audience: mergeList('audience'), readers: mergeList('readers'), allowsHosted } };
}
