/** What the sources show: whether a hypothesis holds, and whether the service is healthy. */
import { AmpError, type GraphClaim, type Self } from 'ampmesh';
import { type Evidence, Hypothesis, type Runbook } from './contracts.ts';

/** By default, a query would wait longer for a slow or dead host than a vote lasts. */
const waits = { timeoutMs: 10_000, silenceMs: 2_000 };
const recentMs = 20_000;
const failedShareMax = 0.05;
const healthSql = `SELECT count(*) AS total, count(*) FILTER (status >= 500) AS failed,
  mode(status || ' ' || left(pattern(path), 60)) FILTER (status >= 500) AS symptom FROM requests`;

/** Whether a query returns a row. It is `undefined` if a missing source might have one. */
export async function hasRows(
  self: Self,
  runbook: Runbook,
  evidence: Evidence,
): Promise<boolean | undefined> {
  const { sql, since, on, onlyFailing } = evidence;
  try {
    const { rows, coverage } = await self.sources.query({ sql, since, on, ...waits });
    if (rows.length > 0 && (!onlyFailing || (await isAnyFailing(self, runbook, rows)))) return true;
    return coverage.isComplete ? false : undefined;
  } catch (error) {
    if (!(error instanceof AmpError && error.code === 'AMP-1502')) throw error;
    self.log(`skips a check that no shared source can answer: ${sql}`);
    return false;
  }
}

/** A healthy machine's log may have the same words for a harmless reason. */
async function isAnyFailing(self: Self, runbook: Runbook, rows: readonly (readonly unknown[])[]) {
  // A new fault shows only in the short window, and one on a quiet machine only in the long one.
  for (const windowMs of [runbook.settleMs, recentMs]) {
    const { failing } = await readHealth(self, runbook, Date.now() - windowMs);
    if (rows.some(([machine]) => failing.includes(String(machine)))) return true;
  }
  return false;
}

/** Runs a claim's query again. Anybody can post `SELECT 1`, so the operator's condition for the remedy must hold too. */
export async function verify(self: Self, runbook: Runbook, claim: GraphClaim) {
  const hypothesis = Hypothesis.safeParse(claim.value).data;
  if (hypothesis === undefined) return false;

  const holds = await hasRows(self, runbook, hypothesis);
  const { remedy } = hypothesis;
  if (!holds || !remedy) return holds;

  const required = runbook.remedies[remedy]?.requires;
  if (required === undefined) {
    self.log(`ignores the remedy ${JSON.stringify(remedy)}, which the runbook does not list`);
    return true;
  }

  const isSame = (['sql', 'since', 'on', 'onlyFailing'] as const).every(
    (key) => required[key] === hypothesis[key],
  );
  const isMet = isSame || (await hasRows(self, runbook, required));
  if (isMet === false) self.log(`finds no evidence for the remedy ${remedy}`);
  return isMet;
}

export const remedyOf = (claim: GraphClaim) => Hypothesis.safeParse(claim.value).data?.remedy;

/** The machines that have served requests since a time. One that is silent is in neither list. */
export async function readHealth(self: Self, { on }: Runbook, sinceMs: number) {
  const since = new Date(sinceMs).toISOString();
  const { rows } = await self.sources.query({ sql: healthSql, on, since, ...waits });
  const logs = (rows as [string, string, number, number, string][])
    .map(([machine, , total, failed, symptom]) => ({ machine, total, failed, symptom }))
    .filter(({ total }) => total > 0)
    .sort((a, b) => b.failed - a.failed);

  const failing = logs.filter(({ total, failed }) => failed > 1 && failed / total > failedShareMax);
  const healthy = logs.filter(({ total, failed }) => failed / total <= failedShareMax);
  return {
    symptom: failing[0]?.symptom,
    failedShare: failing[0] === undefined ? 0 : failing[0].failed / failing[0].total,
    failing: failing.map(({ machine }) => machine),
    healthy: healthy.map(({ machine }) => machine),
  };
}
