// Writes two hours of an invented shop's logs, tables and tickets into ./shop, for docs/sources.md.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

const startMs = Date.parse('2026-03-10T07:00:00Z');
const outage = { fromMs: Date.parse('2026-03-10T08:10:00Z'), untilMs: Date.parse('2026-03-10T08:25:00Z') };
const countries = { ann: 'Ghana', bo: 'Sweden', chen: 'Canada', dee: 'Ghana', eli: 'Canada' };
const paths = ['/', '/search', '/items/17', '/items/42', '/cart', '/checkout', '/checkout'];

let state = 1;

/** The Park-Miller generator, so that every reader gets the same numbers. */
function below(limit) {
  state = (state * 48_271) % 2_147_483_647;
  return state % limit;
}

function write(path, lines) {
  mkdirSync(dirname(`shop/${path}`), { recursive: true });
  writeFileSync(`shop/${path}`, `${lines.join('\n')}\n`, { flag: 'wx' });
}

let orderNumber = 58_000;
let failedOrder;

for (const server of ['web1', 'web2']) {
  const access = [];
  const app = [];
  for (let atMs = startMs; atMs < startMs + 7_200_000; atMs += 1_000 + below(12_000)) {
    const time = new Date(atMs).toISOString();
    const user = Object.keys(countries)[below(5)];
    const isOutage = server === 'web2' && atMs >= outage.fromMs && atMs < outage.untilMs;
    // Customers retry a failed checkout.
    const path = isOutage && below(2) === 0 ? '/checkout' : paths[below(paths.length)];
    const hasFailed = isOutage && path === '/checkout';

    const request = `"${path === '/checkout' ? 'POST' : 'GET'} ${path} HTTP/1.1" ${hasFailed ? 504 : 200}`;
    const seconds = hasFailed ? 30 : (20 + below(200)) / 1_000;
    access.push(
      `192.0.2.${1 + below(40)} - ${user} [10/Mar/2026:${time.slice(11, 19)} +0000] ${request} ${300 + below(9_000)} "-" "Mozilla/5.0" rt=${seconds.toFixed(3)}`,
    );
    if (path !== '/checkout') continue;

    orderNumber++;
    const order = `ord-${orderNumber}`;
    if (hasFailed) failedOrder = order;
    app.push(hasFailed ? `${time} ERROR ${order} got no prices from 10.4.0.17 within 30 s` : `${time} INFO ${order} is paid`);
  }
  write(`${server}/access.log`, access);
  write(`${server}/app.log`, app);
}

write('office/customers.csv', ['login,country', ...Object.entries(countries)]);
write('office/hosts.csv', ['name,address,switch', 'heron,10.4.0.16,sw-3', 'kestrel,10.4.0.17,sw-7']);
write('office/ticket.md', [`A customer could not pay for a large basket. The order is ${failedOrder}.`]);
console.log('Wrote shop/web1, shop/web2 and shop/office.');
