/**
 * `ampmesh agent audit|usage`: lists an agent's LLM and tool calls, and verifies their signatures. Both work while the
 * agent runs.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { type AuditLine, auditFileOf, readAuditLog } from '../../apps/llm/agent-file/audit-log.ts';
import { readAgentKey } from '../../client/connection/index.ts';
import { openUsageLog } from '../../client/models/index.ts';
import { accessOf, listLocalNodes } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { createCheckingKeys } from '../../server/verify-vote.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { findKeptAgent } from './find-agent.ts';

interface UsageFlags {
  readonly by: keyof typeof ledgerGroups;
  readonly json?: boolean;
}

const ledgerGroups = { name: 'model', work: 'run', asker: 'person', day: 'day' } as const;
/** Rows of a table; `--json` has all. */
const shownMax = 50;

async function* readCalls(said: string): AsyncGenerator<AuditLine> {
  const { folder } = findKeptAgent(said, { withTools: true });
  const file = auditFileOf(folder);
  if (!existsSync(file)) return;
  if (!existsSync(join(folder, 'key'))) {
    throw new AmpError('AMP-2105', `${file} cannot be verified, because the agent's key is missing.`, {
      file,
    });
  }
  const { did } = await readAgentKey(readFileSync(join(folder, 'key'), 'utf8'));
  const questions = await readQuestions();
  for await (const line of readAuditLog(folder, did, createCheckingKeys())) {
    yield { ...line, about: line.about || oneLine(questions.get(line.work) ?? '', 60) };
  }
}

/** The log has only the id of a job. The node has its question, until the job is deleted. */
async function readQuestions(): Promise<ReadonlyMap<unknown, string>> {
  const lists = await Promise.allSettled(
    listLocalNodes().map(async (node) =>
      readView<{ id: string; space?: string; query: string }[]>(
        accessOf(node, 'operator', undefined),
        '/page/jobs',
      ),
    ),
  );
  const jobs = lists.flatMap((list) => (list.status === 'fulfilled' ? list.value : []));
  return new Map(jobs.flatMap(({ id, space, query }) => [id, space].map((key) => [key, query])));
}

export async function showAudit(said: string, flags: { readonly json?: boolean }): Promise<void> {
  const rows: string[][] = [];
  let count = 0;
  for await (const call of readCalls(said)) {
    count += 1;
    if (flags.json === true) print(json(call));
    const size = call.kind === 'model' ? `${call.tokens} tokens` : `${call.resultBytes} bytes`;
    const outcome =
      call.approval === undefined || call.outcome === 'denied' ? call.outcome : `${call.outcome}, approved`;
    rows.push([
      new Date(call.at).toLocaleString('sv'),
      `${call.kind} ${call.name}`,
      outcome,
      `${call.tookMs} ms`,
      size,
      call.digest?.slice(0, 8) ?? '',
      call.about || `…${call.work.slice(-6)}`,
    ]);
    if (rows.length > shownMax) rows.shift();
  }
  if (flags.json === true) return;
  print(table(['time', 'call', 'outcome', 'took', 'size', 'arguments', 'request'], rows));
  note(
    `${countOf(count, 'call')}; all signatures and their order are valid.${count > shownMax ? ' --json shows all.' : ''}`,
  );
}

/** A coded agent has no audit log, and records only its LLM calls. */
async function* readUsage(said: string) {
  const log = openUsageLog(said);
  if (!log?.exists() || [said, `${said}-0`].some((name) => existsSync(auditFileOf(folderOfAgent(name))))) {
    return yield* readCalls(said);
  }

  let unknownCount = 0;
  for (const line of log.read(undefined, note)) {
    if (line.tokens === undefined && line.outcome !== 'failed') unknownCount += 1;
    yield { ...line, about: '' };
  }
  if (unknownCount > 0) {
    note(`The tokens of ${countOf(unknownCount, 'call')} are unknown: cancelled, or not reported.`);
  }
}

const hasRunHere = (said: string) =>
  /\.ya?ml$/i.test(said) ||
  openUsageLog(said)?.exists() ||
  [said, `${said}-0`].some((name) => existsSync(folderOfAgent(name)));

/** A deployed agent's own logs end with each replica. The ledgers of the shared models have the calls of all. */
async function showSharedUsage(agent: string, flags: UsageFlags): Promise<void> {
  const { readModelUsage, showModelUsage } = await import('../inspect/model-usage.ts');
  const terms = { agent, since: '2000', by: ledgerGroups[flags.by] };
  const isKnown =
    listLocalNodes().length > 0 && (await readModelUsage({}, { ...terms, by: 'agent' })).usage.length > 0;
  // `findKeptAgent` throws an error that says that no such agent is known.
  if (!isKnown) findKeptAgent(agent, { withTools: true });

  await showModelUsage({ ...terms, json: flags.json === true });
  note(`These are the calls of all replicas of ${agent} to shared models.`);
}

export async function showUsage(said: string, flags: UsageFlags): Promise<void> {
  if (!hasRunHere(said)) return showSharedUsage(said, flags);

  const sums = new Map<string, Record<'calls' | 'errors' | 'tokens' | 'cost' | 'tookMs', number>>();
  const titles = new Map<string, string>();
  for await (const call of readUsage(said)) {
    if (flags.by === 'work') titles.set(call.work, `…${call.work.slice(-6)} ${call.about}`);
    const key = flags.by === 'day' ? new Date(call.at).toISOString().slice(0, 10) : call[flags.by];
    const sum = sums.get(key) ?? { calls: 0, errors: 0, tokens: 0, cost: 0, tookMs: 0 };
    sums.set(key, sum);
    sum.calls += 1;
    sum.errors += Number(call.outcome !== 'done');
    sum.tokens += call.tokens ?? 0;
    sum.cost += call.cost;
    sum.tookMs += call.tookMs;
  }
  if (flags.json === true) return print(json([...sums].map(([key, sum]) => ({ [flags.by]: key, ...sum }))));
  const rows = [...sums].map(([key, { calls, errors, tokens, cost, tookMs }]) =>
    [titles.get(key) ?? key, calls, errors, tokens, cost.toFixed(6), Math.round(tookMs / calls)].map(String),
  );
  print(table([flags.by, 'calls', 'errors', 'tokens', 'cost', 'mean ms'], rows));
}
