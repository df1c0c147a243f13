/** A small HTTP service with customers, releases, and the webhooks that the on-call agents use. All of it is on loopback. */
import { once } from 'node:events';
import { appendFileSync, mkdirSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';

const basket = '{"items":[{"cents":1200},{"cents":450}]}';
const releases = {
  v41: () => JSON.parse(basket).items.length,
  v42: () => JSON.parse(basket).lines.length,
};
const customerEveryMs = 100;

export async function startShop(folder: string, port = 0, onAction?: (line: string) => void) {
  mkdirSync(folder, { recursive: true });
  const write = (file: string, line: string) => appendFileSync(join(folder, file), `${line}\n`);
  const log = (file: string, text: string) => write(file, `${new Date().toISOString()} ${text}`);
  /** By idempotency key. */
  const actions = new Map<unknown, string>();
  let hasExpired = false;
  let release: keyof typeof releases = 'v41';

  function switchTo(next: typeof release, verb: string): void {
    release = next;
    log('deploy.log', `${verb} ${next}`);
  }

  function serveBasket(): number {
    if (hasExpired) {
      log('app.log', 'ERROR payments: the certificate has expired');
      return 526;
    }

    try {
      releases[release]();
      return 200;
    } catch (error) {
      log('app.log', `ERROR ${error}`);
      return 500;
    }
  }

  function operate({ url = '', headers: { 'idempotency-key': key } }: IncomingMessage, body: string): number {
    if (key === undefined) return 400;
    if (actions.has(key)) return 200;

    actions.set(key, url.slice(1));
    onAction?.(`POST ${url} ${body}`);
    if (url === '/roll-back') switchTo('v41', 'rolled back to');
    if (url === '/roll-forward') switchTo('v42', 'deployed');
    return 200;
  }

  const server = createServer(async (request, response) => {
    if (request.method === 'POST') {
      return void response.writeHead(operate(request, await readText(request).catch(String))).end();
    }

    const status = serveBasket();
    const [, day, month, year, time] = new Date().toUTCString().split(' ');
    write(
      'access.log',
      `127.0.0.1 - - [${day}/${month}/${year}:${time} +0000] "GET /basket HTTP/1.1" ${status} 0`,
    );
    response.writeHead(status).end();
  }).listen(port, '127.0.0.1');
  await once(server, 'listening');

  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  /** Resolves with the status, or with 0 if the service does not answer. */
  const visit = () =>
    fetch(`${url}/basket`).then(
      ({ status }) => status,
      () => 0,
    );
  const customers = setInterval(visit, customerEveryMs);
  log('app.log', 'INFO listening');
  switchTo('v41', 'started');

  return {
    url,
    visit,
    listActions: () => [...actions.values()],
    deployBadRelease: () => switchTo('v42', 'deployed'),
    expireCertificate(): void {
      hasExpired = true;
    },
    fix(): void {
      hasExpired = false;
      switchTo('v41', 'started');
    },
    stop(): void {
      clearInterval(customers);
      server.close().closeAllConnections();
    },
  };
}
