/** `node test/web/first-token.ts [runs]`: how long after the model each interface shows the first token. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { runDetachedWork } from '../../server/job-runner.ts';
import { bin } from '../harness/command.ts';
import { listStreamers } from '../server/integrations/streamers.ts';
import { launchBrowser } from './browser.ts';
import { startChatScene } from './chat-scene.ts';
import { linkOf } from './scene.ts';

const runCount = Number(process.argv[2] ?? 5);
const question = 'How big is the deposit in the lease?';
const scene = await startChatScene({ folders: ['legal'] });
const { httpUrl, agentToken } = scene.node;
const stopRunner = runDetachedWork(scene.mesh.nodes[2]!);
scene.script.reply = ({ text }) =>
  text.includes('{"plan"')
    ? undefined
    : { text: 'Zebra, the lease names a deposit for the unit [1].', tokenMs: 125 };
const browser = await launchBrowser();
const page = await browser.newPage();
await page.goto(`${await linkOf(scene.node)}&page=chat`);

/** `script` gives the command a terminal, without which it does not stream. */
async function inTerminal(command: string, input: string, onText: () => void): Promise<void> {
  const env = {
    PATH: process.env.PATH,
    AMPMESH_HOME: join(scene.mesh.folder, 'home'),
    AMPMESH_NODE: httpUrl,
    AMPMESH_TOKEN: agentToken,
  };
  const child = spawn('script', ['-qfc', `'${process.execPath}' '${bin}' ${command}`, '/dev/null'], {
    env,
    cwd: scene.mesh.folder,
  });
  child.stdin.write(input);
  child.stdout.on('data', (text) => String(text).includes('Zebra') && onText());
  await once(child, 'close');
}

const interfaces: Record<string, (question: string, onText: (atMs?: number) => void) => Promise<unknown>> = {
  ...listStreamers(scene),
  ask: (text, onText) => inTerminal(`ask '${text}'`, '', onText),
  chat: (text, onText) => inTerminal('chat', `${text}\n/exit\n`, onText),
  async 'web UI'(text, onText) {
    await page.getByRole('link', { name: 'New chat' }).click();
    await page.getByPlaceholder('Ask a question').fill(text);
    const shown = page.waitForFunction(
      () => document.querySelector('.prose')?.textContent?.includes('Zebra') && Date.now(),
    );
    await page.keyboard.press('Enter');
    onText(Number(await (await shown).jsonValue()));
    await page.getByRole('button', { name: 'Regenerate' }).waitFor();
  },
};

for (const [name, run] of Object.entries(interfaces)) {
  const delays: number[] = [];
  for (let count = 0; count < runCount; count += 1) {
    let shownAtMs = Infinity;
    await run(question, (atMs = Date.now()) => {
      shownAtMs = Math.min(shownAtMs, atMs);
    });
    delays.push(shownAtMs - scene.models.calls.at(-1)!.firstTokenAtMs!);
  }
  delays.sort((a, b) => a - b);
  console.log(`${name.padEnd(8)} median ${delays[runCount >> 1]} ms, slowest ${delays.at(-1)} ms`);
}
console.log(`Load average: ${loadavg()[0]!.toFixed(1)}`);
await browser.close();
await stopRunner();
await scene.stop();
