/** The rule of a shared folder, in a file that `ampmesh access set` changes while the owner runs. */
import { existsSync, utimesSync } from 'node:fs';
import { writePrivateFile } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { isDid } from '../../../protocol/identity/did.ts';
import type { AudienceRule } from '../../../protocol/privacy/index.ts';
import {
  audienceFileOf,
  audienceListSchema,
  readAudienceFile,
  ruleSchema,
} from '../../masking/stored-rule.ts';
import { describeRule } from '../client/index.ts';

export { audienceListSchema, readAudienceFile };

/** Also true for a damaged file. */
export const hasAudienceFile = (agentFolder: string) => existsSync(audienceFileOf(agentFolder));

/** @throws AmpError AMP-1502 */
export function readAudienceFlag(flag: string, text: string | undefined): string[] | undefined {
  if (text === undefined) return undefined;
  const read = audienceListSchema.safeParse(text.split(',').flatMap((member) => member.trim() || []));
  if (read.success) return read.data;
  throw new AmpError('AMP-1502', `${flag} ${read.error.issues[0]!.message}.`);
}

export function writeAudienceFile(agentFolder: string, given: AudienceRule, rule: AudienceRule): void {
  writePrivateFile(audienceFileOf(agentFolder), `${JSON.stringify({ given, rule }, null, 2)}\n`);
  // Other shares watch the agents' folders, and rescan now in case they contain this folder.
  utimesSync(agentFolder, new Date(), new Date());
}

/**
 * A share admits the team from the moment at which it gets an audience. A share that has an audience already needs
 * its owner's consent. A list of DIDs means exactly those keys: in a mesh without people, every laptop is a trusted
 * machine.
 */
export function withTeam(before: AudienceRule, rule: AudienceRule): AudienceRule {
  const isNew = before.audience === undefined && rule.audience?.every(isDid) === false;
  return isNew || before.admitsTeam ? { ...rule, admitsTeam: true } : rule;
}

/**
 * Applies options that the owner has just typed. Unlike the options of a restart, they replace what `access set`
 * chose.
 */
export function changeAudienceFile(agentFolder: string, typed: AudienceRule): void {
  const before = readAudienceFile(agentFolder);
  const change = Object.fromEntries(Object.entries(typed).filter(([, value]) => value !== undefined));
  if (before === undefined || (typed.audience ?? before.rule.audience) === undefined) return;
  writeAudienceFile(
    agentFolder,
    { ...before.given, ...change },
    withTeam(before.rule, { ...before.rule, ...change }),
  );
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
  if (given.audience === undefined && (given.readers !== undefined || given.allowsHosted === false)) {
    throw new AmpError(
      'AMP-1502',
      'Only a private folder can limit its LLMs. Name its audience with `with`.',
    );
  }
  const read = () => {
    try {
      return readAudienceFile(agentFolder);
    } catch {
      return 'damaged';
    }
  };
  const before = read();
  if (before === 'damaged') {
    warn(`refuses everybody, because ${audienceFileOf(agentFolder)} is damaged. Delete it, and start again.`);
  } else {
    const first = (given.audience === undefined && enclosing) || withTeam({}, given);
    const kept = mergeRule(before ?? { given, rule: first }, given);
    writeAudienceFile(agentFolder, kept.given, kept.rule);
    if (!isSame({ ...kept.rule, admitsTeam: undefined }, ruleSchema.parse(given))) {
      warn(
        `keeps the folder's earlier rule, and not that of its options: it ${describeRule(kept.rule)}. Change it with \`ampmesh access set\`.`,
      );
    }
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
    const earlier = before.given[field];
    const current = before.rule[field];
    // An open folder closes again as soon as an option names an audience.
    if (current === undefined && field === 'audience') return options.audience;
    if (isSame(given[field], earlier)) return current;
    return given[field]?.filter((name) => current?.includes(name) || !earlier?.includes(name));
  }
  const allowsHosted =
    given.allowsHosted === before.given.allowsHosted ? before.rule.allowsHosted : given.allowsHosted;
  const rule = { audience: mergeList('audience'), readers: mergeList('readers'), allowsHosted };
  return { given, rule: withTeam(before.rule, rule) };
}
