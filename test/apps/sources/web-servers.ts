/** Debian's nginx, Apache, Caddy and HAProxy on loopback. Each answers `/ok…` with 200 and `/bad…` with 503. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { until } from '../../harness/nodes.ts';
import { reservePort } from '../../harness/reserve-port.ts';
import { makeFolder } from './local-share.ts';

interface Place {
  readonly port: number;
  readonly home: string;
  readonly logs: string;
  /** Each is written to `N.log`. */
  readonly formats: readonly string[];
}

const servers = {
  nginx: {
    command: '/usr/sbin/nginx -e stderr -c',
    configure: ({ port, home, logs, formats }: Place) => `
      daemon off; master_process off; pid ${home}/pid; error_log ${logs}/error.log; events {}
      http {
        ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${home}/${kind};`).join(' ')}
        ${formats.map((format, at) => `log_format f${at} '${format}'; access_log ${logs}/${at}.log f${at};`).join('\n')}
        access_log ${logs}/access.log;
        server { listen 127.0.0.1:${port}; root ${home}; location /ok { return 200 $uri; } location /bad { return 503; } }
      }`,
  },
  apache: {
    command: '/usr/sbin/apache2 -X -f',
    configure: ({ port, home, logs, formats }: Place) => String.raw`
      ${['mpm_prefork', 'authz_core', 'alias'].map((module) => `LoadModule ${module}_module /usr/lib/apache2/modules/mod_${module}.so`).join('\n')}
      ServerName shop.example
      Listen 127.0.0.1:${port}
      PidFile ${home}/pid
      DocumentRoot ${home}
      ErrorLog ${logs}/error.log
      LogLevel info
      Redirect 200 /ok
      Redirect 503 /bad
      CustomLog ${logs}/access.log "%v:%p %h %l %u %t \"%r\" %>s %b \"%{Referer}i\" \"%{User-Agent}i\""
      ${formats.map((format, at) => `CustomLog ${logs}/${at}.log "${format}"`).join('\n')}`,
  },
  caddy: {
    command: '/usr/bin/caddy run --adapter caddyfile --config',
    configure: ({ port, logs }: Place) => `{
        admin off
      }
      http://127.0.0.1:${port} {
        bind 127.0.0.1
        log {
          output file ${logs}/access.log
        }
        respond /ok* fine 200
        error /bad* 503
        respond /missing* 404
      }`,
  },
  haproxy: {
    command: '/usr/sbin/haproxy -db -f',
    configure: ({ port }: Place) => `
      global
        maxconn 100
      frontend web
        mode http
        log stdout local0
        option httplog
        option dontlognull
        timeout client 30s
        bind 127.0.0.1:${port}
        http-request return status 200 if { path_beg /ok }
        http-request return status 404 if { path_beg /missing }`,
  },
};

export type ServerName = keyof typeof servers;
export const serverNames = Object.keys(servers) as ServerName[];
export const hasWebServers = Object.values(servers).every(({ command }) =>
  existsSync(command.split(' ')[0]!),
);
export const loadCount = 30;

/** Runs a server that writes to `logs`, and returns each request as its client saw it. With `isVaried`, requests have more headers. */
export async function sendLoad(
  name: ServerName,
  logs: string,
  formats: readonly string[] = [],
  isVaried = false,
) {
  const home = makeFolder();
  const { port, release } = await reservePort();
  const [program, ...words] = servers[name].command.split(' ');
  writeFileSync(join(home, 'settings'), `${servers[name].configure({ port, home, logs, formats })}\n`);
  const outputs = ['access.log', 'error.log'].map((file) => openSync(join(logs, file), 'a'));
  const child = spawn(program!, [...words, join(home, 'settings')], {
    env: { HOME: home },
    stdio: ['ignore', ...outputs],
    // Apache signals its whole process group.
    detached: true,
  });
  const exited = once(child, 'exit');

  try {
    await until(() => child.exitCode !== null || isListening(port));
    const sent = await Array.fromAsync({ length: loadCount }, (_, at) => send(port, at, isVaried));
    const files = ['access', ...formats.keys()].map((name) => join(logs, `${name}.log`));
    await until(() => files.every((file) => readFileSync(file, 'utf8').split('\n').length > loadCount));
    return sent;
  } finally {
    child.kill('SIGKILL');
    await exited;
    release();
  }
}

function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

async function send(port: number, at: number, isVaried: boolean) {
  const request = {
    client: '127.0.0.1',
    username: isVaried && at % 3 === 1 ? 'ann' : '',
    method: at % 4 === 0 ? 'DELETE' : 'GET',
    path: `/${['ok', 'ok', 'bad', 'ok', 'missing'][at % 5]}/${7 ** (at % 9)}`,
    query: at % 3 === 0 ? `page=${at}&of=404` : '',
    referer: at % 2 === 0 ? 'https://shop.example/cart' : '',
    agent: at % 7 === 0 ? 'curl/8' : 'Mozilla/5.0 (X11; Linux) Build 500',
  };
  const { username, method, path, query, referer, agent } = request;
  const headers = {
    'user-agent': agent,
    ...(referer && { referer }),
    ...(isVaried && { host: 'shop.example' }),
    ...(isVaried && at % 4 === 1 && { 'x-forwarded-for': '203.0.113.7' }),
    ...(username && { authorization: `Basic ${btoa(`${username}:x`)}` }),
  };
  const url = `http://127.0.0.1:${port}${path}${query && `?${query}`}`;
  const [response] = await once(get(url, { method, headers, agent: false }), 'response');
  return { ...request, status: response.statusCode, bytes: (await buffer(response)).length };
}
