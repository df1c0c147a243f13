/** Builds the single-file HTML player of `sim watch`, and serves it on loopback while frames are still being added. */
import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { escapeHtml } from '../../../analysis/chart.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { bundlePage } from '../../../server/web-api/bundle-page.ts';
import type { FilmPart } from '../../../sim/watch/index.ts';
import { pageStyle } from '../../../web/widgets/page-style.ts';

type FormatPage = (parts: readonly FilmPart[], title?: string) => string;

/** The player for the recordings in a report, which has its own heading. */
export function prepareRecordings(): Promise<FormatPage> {
  return prepareFilmPage('Recording');
}

/** @param question without it, the page has no heading */
export async function prepareFilmPage(firstTitle: string, question?: string): Promise<FormatPage> {
  const script = await bundlePage(
    fileURLToPath(new URL('../../../web/sim-watch/watch.page.ts', import.meta.url)),
  );
  const policy = `default-src 'none'; connect-src 'self'; style-src 'unsafe-inline'; script-src 'sha256-${hash('sha256', script, 'base64')}'`;
  return (parts, title = firstTitle) => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="content-security-policy" content="${policy}">
<title>${escapeHtml(title)}</title>
<style>${pageStyle}</style>
${question === undefined ? '' : `<h1>${escapeHtml(title)}</h1>\n<p>${escapeHtml(question)}</p>`}
<main></main>
<script id="film" type="application/json">${JSON.stringify(parts).replaceAll('<', '\\u003c')}</script>
<script type="module">${script}</script>
</html>
`;
}

export interface FilmSource {
  /** The latest run. Its parts grow. */
  current(): { readonly run: number; readonly title: string; readonly parts: readonly FilmPart[] };
  /** Starts a run with these values of the sliders. @throws AmpError if the scenario does not allow them */
  restart(values: readonly string[]): void;
}

/** @throws AmpError AMP-1502 when the port cannot be had */
export async function serveFilm(format: FormatPage, source: FilmSource, port: number) {
  // Neither other users of this machine nor pages of other sites can guess it.
  const base = `/${randomBytes(12).toString('hex')}/`;
  const server = createServer(({ url = '', method }, response) => {
    const [path, search] = url.split('?');
    const query = new URLSearchParams(search);
    const { run, title, parts } = source.current();
    const answer = (status: number, type: string, body: string) =>
      response
        .writeHead(status, { 'content-type': `${type}; charset=utf-8`, 'cache-control': 'no-store' })
        .end(body);
    if (path === base) {
      answer(200, 'text/html', format(parts, title));
    } else if (path === `${base}run` && method === 'POST') {
      try {
        source.restart((query.get('values') ?? '').split(','));
        answer(200, 'text/plain', '');
      } catch (error) {
        answer(400, 'text/plain', (error as Error).message);
      }
    } else if (path === `${base}film` && Number(query.get('run') ?? run) !== run) {
      answer(409, 'text/plain', 'Another run has started.\n');
    } else if (path === `${base}film`) {
      answer(200, 'application/json', JSON.stringify(parts.slice(Number(query.get('from')))));
    } else {
      answer(404, 'text/plain', 'Open the whole address that `ampmesh sim watch` printed.\n');
    }
  });
  try {
    await once(server.listen(port, '127.0.0.1'), 'listening');
  } catch (error) {
    throw new AmpError(
      'AMP-1502',
      'That --port is taken, or is not a valid port. Leave out --port to use a free port.',
      { port },
      error,
    );
  }
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${base}`,
    stop: () => server.close().closeAllConnections(),
  };
}
