/** The parts of GitHub's and Vikunja's APIs that the mirror uses, with their paging, defaults and rate limits. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';

type Item = Record<string, unknown>;

export function createMockTracker(kind: 'github' | 'vikunja') {
  const isGitHub = kind === 'github';
  const path = isGitHub ? '/repos/acme/shop' : '/api/v1/projects/7';
  const items: Item[] = [];
  const mock = { path, items, listen, limitedCount: 0, earlyCount: 0, onCreate: (): unknown => undefined };
  let requestCount = 0;
  let blockedUntilMs = 0;

  function add(fields: Item): Item {
    const number = items.length + 1;
    const defaults = isGitHub
      ? { id: 9_000 + number, number, body: null, state: 'open' }
      : { id: number, description: '', done: false };
    items.push({ ...defaults, ...fields });
    return items.at(-1)!;
  }
  for (let count = 0; count < 120; count++) add({ title: 'Older work' });

  function limit(response: ServerResponse): void {
    mock.limitedCount += 1;
    blockedUntilMs = Math.ceil(Date.now() / 1_000) * 1_000;
    const isSecondary = isGitHub && mock.limitedCount % 2 === 0;
    const headers = isSecondary
      ? { 'retry-after': '1' }
      : { 'x-ratelimit-remaining': 0, 'x-ratelimit-reset': blockedUntilMs / 1_000 };
    response.writeHead(isGitHub ? 403 : 429, headers).end('{}');
  }

  function list(url: URL, response: ServerResponse): readonly Item[] {
    const {
      page = '1',
      per_page = isGitHub ? 30 : 50,
      state = 'open',
      direction,
    } = Object.fromEntries(url.searchParams);
    const size = Math.min(Number(per_page), isGitHub ? 100 : 50);
    const listed = items.filter((item) => !isGitHub || state === 'all' || item.state === state);
    if (isGitHub && direction !== 'asc') listed.reverse();

    const pageCount = Math.ceil(listed.length / size);
    url.searchParams.set('page', String(Number(page) + 1));
    if (!isGitHub) response.setHeader('x-pagination-total-pages', pageCount);
    else if (Number(page) < pageCount) response.setHeader('link', `<${url}>; rel="next"`);
    return listed.slice((Number(page) - 1) * size, Number(page) * size);
  }

  async function listen(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    if (request.headers.authorization !== 'Bearer secret') return response.writeHead(401).end('{}');
    if (Date.now() < blockedUntilMs) mock.earlyCount += 1;
    requestCount += 1;
    if (requestCount % 7 === 2) return limit(response);

    const url = new URL(request.url!, `http://${request.headers.host}`);
    const at = Number(/\d+$/.exec(url.pathname)) - 1;
    const body = request.method === 'GET' ? {} : ((await json(request)) as Item);
    const reply = (value: unknown, status = 200) => response.writeHead(status).end(JSON.stringify(value));

    switch (`${request.method} ${url.pathname.replace(/\d+$/, 'ID')}`) {
      case 'GET /repos/acme/shop/issues':
      case 'GET /api/v1/projects/7/tasks':
        return reply(list(url, response));
      case 'POST /repos/acme/shop/issues':
      case 'PUT /api/v1/projects/7/tasks':
        mock.onCreate();
        return reply(add(body), 201);
      case 'PATCH /repos/acme/shop/issues/ID':
        return reply(Object.assign(items[at]!, body));
      case 'GET /api/v1/tasks/ID':
        return reply(items[at]);
      case 'POST /api/v1/tasks/ID':
        items[at] = { id: at + 1, ...body };
        return reply(items[at]);
      default:
        return reply({}, 404);
    }
  }

  return mock;
}
