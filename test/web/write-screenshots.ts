/** `node test/web/write-screenshots.ts`: regenerates the manual's pictures of the chat, with a scripted model. */
import { appendFileSync, cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { startModelServer } from '../harness/model-server.ts';
import { readQuoted } from '../harness/plausible-model.ts';
import { ServiceMachine } from '../harness/service-machine.ts';
import { launchBrowser } from './browser.ts';
import { startChatScene, twoOwnerQuestion } from './chat-scene.ts';
import { linkOf } from './scene.ts';

const home = mkdtempSync(join(tmpdir(), 'team-'));
process.env.AMPMESH_HOME = join(home, 'scene');
const machine = new ServiceMachine(join(home, 'dana'));
const models = await startModelServer({ scripts: { qwen3: () => ({ text: '' }) } });
const scene = await startChatScene();
scene.script.reply = ({ text, results }) => {
  if (results.length === 0) return undefined;
  const cite = (words: string) =>
    readQuoted(text)
      .find((block) => block.text.includes(words))!
      .label.split(' ')[0];
  return {
    text: `**Garrick Hulme** ${cite('Hulme')}.\n\nTobin Wrayford, a kettle operator, was scalded on 13 October 2026, when the KV-40 steam valve of kettle 2 failed ${cite('KV-40')}. The staff directory says that he reports to Garrick Hulme ${cite('Hulme')}.`,
  };
};
const browser = await launchBrowser();
try {
  const page = await browser.newPage({ viewport: { width: 1280, height: 640 } });
  const save = (name: string) =>
    page.screenshot({ path: fileURLToPath(new URL(`../../docs/${name}.png`, import.meta.url)) });
  await page.goto(`${await linkOf(await scene.addPerson('ada', ['ask', 'watch']))}&page=chat`);
  await page.getByLabel('Your question').fill(twoOwnerQuestion);
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: /^Source \d: accident-report/ }).click({ timeout: 120_000 });
  await page.getByText('Original PDF').waitFor();
  await page.getByTitle('Answering').waitFor({ state: 'detached' });
  await save('web-ui');
  await page.keyboard.press('Escape');
  await page.getByText('How was this answered?').click();
  await save('web-ui-how');
  await page.setViewportSize({ width: 1280, height: 900 });
  await page.goto(await startService());
  await page.getByRole('link', { name: 'Shared', exact: true }).click();
  await page.getByRole('button', { name: 'Stop sharing' }).waitFor();
  await page.getByText('qwen3').waitFor();
  await page.getByText('tickets').waitFor();
  await page.getByLabel('Path of a folder').fill('~/payroll');
  await page.getByLabel('Only with these people').fill('finance');
  // The picture must not show this run's temporary folder.
  await page.getByText(machine.home).evaluate((path) => path.replaceChildren('~/Documents'));
  await save('web-ui-shared');
} finally {
  await browser.close();
  await machine.try('down');
  await models.stop();
  await scene.stop();
  rmSync(home, { recursive: true, force: true });
}

/** Sets a machine up as docs/set-up-a-team.md does, and returns its owner's link. */
async function startService(): Promise<string> {
  cpSync(new URL('../../examples/company/legal', import.meta.url), join(machine.home, 'Documents'), {
    recursive: true,
  });
  const tools = `"${process.execPath}" "${join(import.meta.dirname, '../node/model-sharing/ticket-server.ts')}" log`;
  await machine.run('up', '--detach', '--name', 'office', '--address', '127.0.0.1', '--set', 'port=0');
  appendFileSync(join(machine.home, '.ampmesh/service.yaml'), 'owner: dana\n');
  await machine.run('add', 'Documents', '--files');
  await machine.run('add', models.url, '--name', 'ollama', '--only', 'qwen3', '--window', '32768');
  await machine.run('add', '--mcp', tools, '--name', 'tickets');
  await machine.untilOutput(/lease/, 'search', 'the deposit of the lease');
  return (await machine.run('open', '--as', 'dana')).trim();
}
