/** `ampmesh token`: manages tokens for people, programs and groups, each with permissions and an expiry. */

import { randomBytes } from 'node:crypto';
import { type Command, Option } from 'commander';
import type { AttachedAgent } from '../../client/connection/index.ts';
import type { RevokedToken, ShownToken } from '../../node/operator/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { parseDurationMs } from '../../protocol/formatting/duration.ts';
import { isAgentNamed } from '../../protocol/identity/agent-name.ts';
import type { GuestLimits } from '../../protocol/privacy/index.ts';
import {
  callAsOperator,
  type OperatorFlags,
  printUnheard,
  showMinute,
  withOperatorFlags,
} from '../connect/operator-calls.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';

interface TokenFlags extends OperatorFlags {
  readonly name: string;
  readonly may?: string;
  readonly until: string;
  readonly person?: string;
  readonly folders?: string;
  readonly agents?: string;
  readonly tools?: string;
  readonly skills?: string;
  readonly budget?: string;
  readonly per?: 'day' | 'month';
}

export function addTokenCommand(program: Command): void {
  const token = program
    .command('token')
    .summary('manage access tokens')
    .addHelpText(
      'before',
      `Examples:
  ampmesh token create --name ci --may ask --until 30d        prints the token, once
  ampmesh token create --name grafana --may watch --until 2027-12-31
  ampmesh token create --name acme --folders handbook --until 30d      for a guest
  ampmesh token create --name acme --skills quote,order --budget cost=5 --until 30d
  ampmesh token create --person dana                          a further token for Dana
  ampmesh token list
  ampmesh token revoke ci                                     its connections end within seconds

Permissions: ask, join, watch, approve, operate; docs/reference/permissions.md describes each.
`,
    );
  withOperatorFlags(token.command('create').summary('create a token and print it'))
    .option('--name <name>', 'name of the token. Required without --person')
    .option(
      '--may <rights>',
      'permissions of the token, separated by commas. The permissions are "ask", "join", "watch", "approve" and "operate" (see docs/reference/permissions.md)',
    )
    .option(
      '--until <when>',
      'when the token expires. Give a date, or a duration such as 12h or 30d. Required without --person',
    )
    .option(
      '--person <name>',
      'the person for whom the token acts (see "ampmesh people"). The defaults are then --may join and --until 365d',
    )
    .option('--folders <names>', 'make it a guest’s token, which can search only these shared folders')
    .option('--agents <names>', 'the only LLM agents, and so the only models, that the guest can ask')
    .option('--tools <names>', 'the tools that those agents may use for the guest (default: none)')
    .option(
      '--skills <names>',
      'the only skills that the token can call, over HTTP: NAME or NAME~ENVIRONMENT',
    )
    .option(
      '--budget <limits>',
      'what its requests may spend on shared models, such as cost=5 or tokens=2000000',
    )
    .addOption(
      new Option('--per <period>', 'when the budget starts again, in UTC (default: day)').choices([
        'day',
        'month',
      ]),
    )
    .action((flags: Partial<TokenFlags>) => createToken(addDefaults(flags)));
  withOperatorFlags(token.command('list', { isDefault: true }).summary('list the valid tokens')).action(list);
  withOperatorFlags(token.command('revoke <name>').summary('revoke a token')).action(revoke);
}

/** A person's further token is like the one from `people add`, with a name of its own. */
function addDefaults(flags: Partial<TokenFlags>): TokenFlags {
  const { person, name, until } = flags;
  if (person !== undefined) {
    return {
      ...flags,
      name: name ?? `${person}-${randomBytes(3).toString('hex')}`,
      may: flags.may ?? (flags.skills === undefined ? 'join' : 'ask'),
      until: until ?? '365d',
    };
  }
  if (name !== undefined && until !== undefined) return { ...flags, name, until };
  throw new AmpError(
    'AMP-1502',
    'A token needs --name, --until, and --may, --skills or --folders. A person’s token needs only --person.',
  );
}

export async function createToken(flags: TokenFlags): Promise<void> {
  const expiresAt = readEnd(flags.until, Date.now());
  const limits = await readLimits(flags);
  const grantsNothing = (flags.may ?? flags.skills ?? limits) === undefined;
  if (grantsNothing) {
    throw new AmpError(
      'AMP-1502',
      'Give the token’s permissions with --may, its skills with --skills, or a guest’s folders with --folders.',
    );
  }
  const may = splitList(flags.may ?? 'ask');
  const made = await callAsOperator<
    ShownToken & { readonly token: string; readonly isSignedByOperator?: boolean }
  >(flags, 'POST /tokens', {
    name: flags.name,
    may,
    expiresAt,
    person: flags.person,
    limits,
    skills: flags.skills && splitList(flags.skills),
    budget: await readBudget(flags),
  });
  if (flags.json === true) return print(json(made));
  print(made.token);
  note(
    `The token expires at ${showMinute(made.expiresAt)}.`,
    made.isSignedByOperator === false
      ? 'It works only on this node, because this node is not an operator. For a token that works on every node, run this command on an operator node.'
      : 'It works on this node, and on every node that trusts this node as an operator.',
  );
}

const splitList = (text = '') => text.split(',').flatMap((word) => word.trim() || []);

async function readBudget({ budget, per }: TokenFlags) {
  if (budget === undefined && per !== undefined) throw new AmpError('AMP-1502', '--per needs a --budget.');
  if (budget === undefined) return undefined;

  const { parseBudget } = await import('../ask/budget.ts');
  const { calls, ...limits } = parseBudget(budget);
  if (calls !== undefined) {
    throw new AmpError('AMP-1502', 'A token’s --budget limits cost or tokens, and not calls.');
  }
  return { ...limits, per: per ?? 'day' };
}

/** Names are resolved now, so that an agent that takes such a name later is not included. */
async function readLimits(flags: TokenFlags): Promise<GuestLimits | undefined> {
  const hasNoLimits = (flags.folders ?? flags.agents ?? flags.tools) === undefined;
  if (hasNoLimits) return undefined;
  const online = (await callAsOperator<AttachedAgent[]>(flags, 'GET /agents')).filter(
    (agent) => agent.isOnline,
  );
  const find = (wanted: string): readonly string[] => {
    const named = online.filter(({ did, name }) => did === wanted || isAgentNamed(name, wanted));
    // The replicas of an agent count as one agent, including replicas that start later.
    const lasting = named.map((agent) =>
      agent.identity && agent.did !== wanted
        ? { did: agent.identity, name: agent.identityName ?? agent.name }
        : agent,
    );
    const found = [...new Map(lasting.map((agent) => [agent.did, agent])).values()];
    const names = found.map(({ name }) => name);
    const areDistinct = new Set(names).size === names.length;
    const isUnambiguous = found.length === 1 || !names.join().includes('/');
    if (found.length > 0 && areDistinct && isUnambiguous) {
      return found.map(({ did }) => did);
    }
    const problem =
      found.length === 0
        ? 'is no running share or agent. A subfolder needs its own `ampmesh add`'
        : 'is the name of several agents, so give a full name or a DID';
    throw new AmpError('AMP-1502', `"${wanted}" ${problem}. See \`ampmesh agents\`.`);
  };
  const folders = splitList(flags.folders).flatMap(find);
  const agents = splitList(flags.agents).flatMap(find);
  return { folders, agents, tools: splitList(flags.tools) };
}

async function list(flags: TokenFlags): Promise<void> {
  const all = await callAsOperator<readonly ShownToken[]>(flags, 'GET /tokens');
  if (flags.json === true) return print(json(all));
  if (all.length === 0) return print('none');
  const rows = all.map(({ name, may, expiresAt, revoked, signer }) => [
    name,
    may.join(', '),
    revoked === true ? 'revoked' : showMinute(expiresAt),
    `…${signer.slice(-8)}`,
  ]);
  print(table(['name', 'may', 'until', 'signed by'], rows));
}

async function revoke(name: string, flags: TokenFlags): Promise<void> {
  const path = `/tokens/${encodeURIComponent(name)}`;
  const ended = await callAsOperator<readonly RevokedToken[]>(flags, `DELETE ${path}`);
  const unheard = ended[0]?.unheard ?? [];
  const isRefused = unheard.some(({ why }) => why === 'refuses');
  if (isRefused) process.exitCode = exitCodes.failure;
  if (flags.json === true) return print(json(ended));
  print(
    isRefused
      ? `${name} is revoked at this node, but may still be valid at others. Run this command on an operator node. If no operator is left, first run "ampmesh mesh operators recover"; see "Lost operator" in docs/runbooks.md.`
      : `${name} is revoked, and its connections are closed. Work that was started with this token continues; see ampmesh jobs --operator, queue and approvals.`,
  );
  printUnheard(unheard);
}

/**
 * Parses an expiry, a duration such as `12h` or a date, to Unix ms. @throws AmpError AMP-1502 if it is neither or lies
 * in the past.
 */
export function readEnd(text: string, nowMs: number): number {
  const durationMs = parseDurationMs(text);
  const end = durationMs === undefined ? Date.parse(text) : nowMs + durationMs;
  if (end > nowMs) return end;
  throw new AmpError(
    'AMP-1502',
    `--until must be a future date or a duration such as 12h or 30d, not "${text}".`,
  );
}
