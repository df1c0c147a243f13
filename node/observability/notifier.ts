/** Notifies a person of pending approvals through a webhook or a command such as `mail`. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { cutText } from '../../protocol/text/cut-text.ts';
import { proxyFetch } from '../adapters/proxy-fetch.ts';

export interface Notice {
  readonly id: string;
  readonly kind: string;
  /** The person to notify. Absent if anyone with the approve permission may respond. */
  readonly for?: string;
  readonly text: string;
}

interface NotifierInit {
  readonly name: string;
  readonly notifyUrl?: string;
  readonly notifyCommand?: string;
}

/** Notices within this time after a notification are batched into the next one. A heuristic value. */
const pauseMs = 5_000;
const noticesMax = 20;
const triesMax = 3;
const answerMs = 30_000;

export function createNotifier(init: NotifierInit, stopped: AbortSignal, onProblem: (what: string) => void) {
  const { name, notifyUrl = '', notifyCommand = '' } = init;
  const inTime = () => AbortSignal.any([stopped, AbortSignal.timeout(answerMs)]);
  let next = { waiting: [] as Notice[], count: 0 };
  let isSending = false;

  async function post(body: object): Promise<void> {
    const response = await proxyFetch(notifyUrl, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
      redirect: 'error',
      signal: inTime(),
    });
    await response.body?.cancel();
    if (!response.ok) throw new Error(`it answered ${response.status}`);
  }

  /** Runs the command. Agent-supplied text is passed only on stdin, which prevents shell injection. */
  async function run(text: string): Promise<void> {
    const child = spawn(notifyCommand, {
      shell: true,
      stdio: ['pipe', 'ignore', 'ignore'],
      signal: inTime(),
    });
    // The command need not read its input. Its exit code decides success.
    child.stdin.on('error', () => undefined).end(`${text}\n`);
    const [code, signal] = await once(child, 'exit');
    if (code !== 0) throw new Error(`it ended with ${code ?? signal}`);
  }

  async function insist(setting: string, send: () => Promise<void>): Promise<void> {
    for (let count = 1; count <= triesMax && !stopped.aborted; count += 1) {
      try {
        return await send();
      } catch (error) {
        onProblem(`${setting}, try ${count} of ${triesMax}: ${(error as Error).message}`);
        await sleep(pauseMs, undefined, { ref: false });
      }
    }
  }

  async function sendAll(): Promise<void> {
    isSending = true;
    while (next.count > 0) {
      const { waiting, count } = next;
      next = { waiting: [], count: 0 };
      const text = [
        `Requests waiting at the node ${name}: ${count}. Answer in its web UI: ampmesh open`,
        ...waiting.map(
          (notice) =>
            `- ${printableLine(`${notice.kind}${notice.for ? ` for ${notice.for}` : ''}: ${notice.text}`, 300)}`,
        ),
      ].join('\n');
      // Chat programs interpret <…> as links and mentions.
      const plain = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
      await Promise.all([
        notifyUrl !== '' && insist('notifyUrl', () => post({ text: plain, node: name, count, waiting })),
        notifyCommand !== '' && insist('notifyCommand', () => run(text)),
        sleep(pauseMs, undefined, { ref: false }),
      ]);
    }
    isSending = false;
  }

  return (notice: Notice): void => {
    if (notifyUrl === '' && notifyCommand === '') return;
    next.count += 1;
    if (next.count <= noticesMax) next.waiting.push({ ...notice, text: cutText(notice.text, 1_000) });
    if (!isSending) void sendAll();
  };
}
