/** Three services with logs and tables, and questions about them. All of it is invented, model-written and model-labelled. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { ownPortFlags, ServiceMachine } from '../../../harness/service-machine.ts';

const createTables = `
  CREATE MACRO below(i, salt, n) AS (md5_number_lower(i || salt) % n::UBIGINT)::INT;
  CREATE MACRO skew(i, salt, n) AS least(below(i, salt, n), below(i, salt || 'x', n));
  CREATE MACRO pick(i, salt, items) AS items[1 + skew(i, salt, len(items))];
  CREATE TABLE requests AS SELECT pick(i, 'a', ['web1', 'web2']) machine, TIMESTAMP '2026-03-09' + to_seconds(i * 20) AS time,
    '192.0.2.' || skew(i, 'b', 60) client, 'user' || skew(i, 'c', 150) username, pick(i, 'd', ['GET', 'POST', 'DELETE']) AS method,
    pick(i, 'e', ['/search', '/cart', '/items', '/checkout', '/login']) path, pick(i, 'f', [200, 200, 200, 404, 500, 503]) status,
    100 + skew(i, 'g', 9000) bytes FROM range(8000) t(i);
  CREATE TABLE events AS SELECT pick(i, 'h', ['web2', 'web1']) machine, TIMESTAMP '2026-03-09' + to_seconds(i * 80) AS time,
    pick(i, 'i', ['INFO job done', 'WARN cache miss', 'ERROR upstream timeout', 'ERROR disk full']) message,
    skew(i, 'j', 900) ms FROM range(2000) t(i);
  CREATE TABLE customers AS SELECT 'user' || i login, pick(i, 'k', ['Ghana', 'Peru', 'Norway', 'Japan']) country,
    pick(i, 'l', ['free', 'pro', 'team']) plan FROM range(180) t(i);
  CREATE TABLE orders AS SELECT i id, 'user' || skew(i, 'm', 170) login, pick(i, 'n', ['lamp', 'desk', 'chair', 'shelf']) product,
    5 + below(i, 'o', 400) amount, pick(i, 'p', ['paid', 'open', 'refunded']) state FROM range(900) t(i)`;
const logs = {
  'access.log': `SELECT format('{} - {} [{} +0000] "{} {} HTTP/1.1" {} {} "-" "curl/8"', client, username,
    strftime(time, '%d/%b/%Y:%H:%M:%S'), method, path, status, bytes) FROM requests`,
  'app.log': "SELECT format('{} {} ms={}', strftime(time, '%Y-%m-%dT%H:%M:%SZ'), message, ms) FROM events",
};

const top = (key: string, from: string, by = 'count(*)') =>
  `SELECT ${key} FROM ${from} GROUP BY 1 ORDER BY ${by} DESC LIMIT 1`;

/** Each with the query that gives its answer on the central tables. */
export const questions = [
  ['How many requests ended with status 503?', 'SELECT count(*) FROM requests WHERE status = 503'],
  ['Which client sent the most requests?', top('client', 'requests')],
  ['How many different users appear in the access logs?', 'SELECT count(DISTINCT username) FROM requests'],
  ['How many bytes did we serve for /cart in total?', "SELECT sum(bytes) FROM requests WHERE path = '/cart'"],
  ['What is the median response size?', 'SELECT median(bytes) FROM requests'],
  [
    'How many POST requests did web2 handle?',
    "SELECT count(*) FROM requests WHERE method = 'POST' AND machine = 'web2'",
  ],
  ['Which path has the most server errors?', top('path', 'requests WHERE status >= 500')],
  [
    'How many requests came in on 10 March 2026?',
    "SELECT count(*) FROM requests WHERE time::DATE = '2026-03-10'",
  ],
  ['What percentage of requests got a 404?', 'SELECT 100 * avg((status = 404)::INT) FROM requests'],
  ['How many log lines mention a timeout?', "SELECT count(*) FROM events WHERE message LIKE '%timeout'"],
  ['Which machine logged "disk full" most often?', top('machine', "events WHERE message LIKE '%disk full'")],
  ['How many customers live in Peru?', "SELECT count(*) FROM customers WHERE country = 'Peru'"],
  [
    'What is the total amount of the refunded orders?',
    "SELECT sum(amount) FROM orders WHERE state = 'refunded'",
  ],
  ['Which product has the highest average order amount?', top('product', 'orders', 'avg(amount)')],
  ['Who has spent the most on orders?', top('login', 'orders', 'sum(amount)')],
  [
    'How many orders were placed by customers from Norway?',
    "SELECT count(*) FROM orders JOIN customers USING (login) WHERE country = 'Norway'",
  ],
  [
    'How many requests were made by customers on the pro plan?',
    "SELECT count(*) FROM requests JOIN customers ON username = login WHERE plan = 'pro'",
  ],
  ['How many customers have never ordered?', 'SELECT count(*) FROM customers ANTI JOIN orders USING (login)'],
  [
    'How large was the largest response to user7?',
    "SELECT max(bytes) FROM requests WHERE username = 'user7'",
  ],
  [
    'How many clients made more than 200 requests?',
    'SELECT count(*) FROM (SELECT client FROM requests GROUP BY 1 HAVING count(*) > 200)',
  ],
] as const;

export const createMachines = (folder: string) =>
  new Map(['office', 'web1', 'web2'].map((name) => [name, new ServiceMachine(join(folder, name))]));

/** Fills `central`, and shares its rows as files. The caller stops the machines. */
export async function startQuestionMesh(
  machines: ReadonlyMap<string, ServiceMachine>,
  central: Pick<DuckDBConnection, 'run'>,
  { asker = machines.get('office')! } = {},
) {
  const office = machines.get('office')!;
  await central.run(createTables);

  for (const [name, machine] of machines) {
    const data = join(machine.home, 'data');
    mkdirSync(data);
    if (machine === office) {
      for (const table of ['customers', 'orders']) {
        await central.run(`COPY ${table} TO '${data}/${table}.csv'`);
      }
    } else {
      for (const [file, sql] of Object.entries(logs)) {
        await central.run(
          `COPY (${sql} WHERE machine = '${name}') TO '${data}/${file}' (FORMAT csv, HEADER false, QUOTE '')`,
        );
      }
    }

    const link = machine === office ? [] : [(await office.run('invite', '--trusted', name)).trim()];
    await machine.run('up', ...link, '--name', name, ...(await ownPortFlags()));
    await machine.run('add', 'data');
  }
  await asker.untilOutput(/\b8000\b/, 'query', '--whole', 'SELECT count(*) FROM requests');
  return office;
}
