/** The desk's page and back end in Chromium, behind nginx with its default settings. */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { reservePort } from '../../harness/reserve-port.ts';
import { launchBrowser } from '../../web/browser.ts';
import { nginxPath } from '../agents/nginx-shop.ts';
import { useRealNodes } from './real-nodes.ts';
import { agent, skill } from './rig.ts';

const nodes = useRealNodes();
const { scene } = nodes;

async function serve(port: number, [program, ...words]: string[], env = {}): Promise<void> {
  const child = spawn(program!, words, { env: { ...process.env, ...env }, stdio: 'inherit' });
  scene.atEnd(() => child.kill());
  await until(() =>
    fetch(`http://127.0.0.1:${port}`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
}

async function startDesk(): Promise<string> {
  const {
    folder,
    nodes: [node],
  } = scene.mesh;
  const web = (await reservePort()).port;
  const proxy = (await reservePort()).port;
  const env = { NODE_URL: node!.httpUrl, WEB_TOKEN: scene.tokens.web, PORT: web };
  await serve(web, [process.execPath, fromRoot('examples/desk/web.ts')], env);

  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${folder};`,
  );
  const server = `server { listen 127.0.0.1:${proxy}; location / { proxy_pass http://127.0.0.1:${web}; } }`;
  const head = `daemon off; master_process off; pid ${folder}/nginx.pid; events {}`;
  writeFileSync(join(folder, 'nginx.conf'), `${head} http { access_log off; ${paths.join(' ')} ${server} }`);
  await serve(proxy, [nginxPath, '-e', 'stderr', '-c', join(folder, 'nginx.conf')]);
  return `http://127.0.0.1:${proxy}/?user=ada`;
}

test('words arrive before their turn ends, and the thread goes on after a stopped question', async () => {
  await scene.start(1, ['web']);
  const seen = Promise.withResolvers<void>();
  const chat = skill('chat').handle(async (text, self, { partial }) => {
    partial('Looking');
    await seen.promise;
    return `${text} in seat ${await self.askUser(`Which seat to ${text}?`)}`;
  });
  await nodes.start(agent('desk', chat));

  const browser = await launchBrowser();
  scene.atEnd(() => browser.close());
  const page = await browser.newPage();
  await page.goto(await startDesk());
  async function say(text: string, expected: string): Promise<void> {
    await page.fill('input', text);
    await page.click('#send');
    await page.getByText(expected).waitFor();
  }

  await say('Rome', 'Looking');
  seen.resolve();
  await page.getByText('Which seat to Rome?').waitFor();
  await page.click('#stop');
  await page.getByText('Stopped.').waitFor();

  await say('Oslo', 'Which seat to Oslo?');
  await say('12A', 'Oslo in seat 12A');
  expect(await page.locator('li.error').allTextContents()).toEqual(['desk Stopped.']);
});
