/** Edit this file for your service. The agents can do nothing that it does not list. */
import type { Runbook } from './contracts.ts';

const newRelease = {
  sql: `SELECT arg_max(text, time) AS latest FROM lines WHERE file LIKE 'deploy.log%' HAVING latest LIKE '% deployed %'`,
  since: '30m',
};
const blockedSessions = { sql: 'SELECT pid FROM blocked_sessions LIMIT 3' };
const fullDisk = logged('no space left on device');
const refusedConnections = logged('connection refused');

const badRelease = { cause: 'A release went out shortly before', ...newRelease, remedy: 'roll-back' };
const heldLock = { cause: 'Sessions wait for a lock', ...blockedSessions, remedy: 'end-blockers' };
const noSpace = { cause: 'A disk is full', ...fullDisk, remedy: 'free-disk' };
const stopped = { cause: 'The application refuses connections', ...refusedConnections, remedy: 'restart' };

export const runbook: Runbook = {
  service: 'shop',
  on: 'role=web',
  watchers: { watcher: { path: 'access.log*', pattern: '" 5\\d\\d ' } },

  // Each check is at two specialists, so one that lies cannot withhold a finding.
  specialists: {
    releases: { symptoms: /\b500\b/, checks: [badRelease, stopped] },
    databases: { symptoms: /\b50[34]\b/, checks: [heldLock, noSpace] },
    resources: { symptoms: /\b50[07]\b/, checks: [noSpace, heldLock] },
    network: { symptoms: /\b502\b/, checks: [stopped, badRelease] },
  },
  voters: ['releases', 'databases', 'resources', 'network'],

  remedies: {
    'end-blockers': { requires: blockedSessions },
    'free-disk': { requires: fullDisk },
    restart: { requires: refusedConnections },
    'roll-back': { requires: newRelease, undo: 'roll-forward' },
  },

  teamSize: 2,
  llmQueries: 3,
  settleMs: 5_000,
  act: (action, key, machines) => post(action, key, JSON.stringify({ machines })),
  page: (text, key) => post('page', key, text),
};

function logged(words: string) {
  return {
    sql: `SELECT text FROM lines WHERE text ILIKE '%${words}%' LIMIT 3`,
    since: '20s',
    onlyFailing: true,
  };
}

/** `OPS_URL` is your automation, such as the webhooks of a deployment tool. */
async function post(path: string, key: string, body = ''): Promise<void> {
  const { OPS_URL, OPS_TOKEN } = process.env;
  if (!OPS_URL) throw new Error('OPS_URL is not set');

  const response = await fetch(`${OPS_URL}/${path}`, {
    method: 'POST',
    headers: { 'idempotency-key': key, ...(OPS_TOKEN && { authorization: `Bearer ${OPS_TOKEN}` }) },
    body,
    signal: AbortSignal.timeout(60_000),
  });
  if (!response.ok) throw new Error(`/${path} answered ${response.status}`);
}
