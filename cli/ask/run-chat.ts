/** Reads questions and commands line by line, and shows each answer while it is written. The node keeps the conversation. */

import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { labelOf } from '../../apps/documents/client/index.ts';
import { checkAttachments } from '../../apps/documents/files/attachments.ts';
import { reasonOf } from '../../client/connection/index.ts';
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { readView, request } from '../../node/local/node-client.ts';
import { describeAnswers } from '../../protocol/calls/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { type AskOptions, parseVote } from '../../protocol/job/ask-options.ts';
import { describePartial, isWorkDone } from '../../protocol/job/verdict.ts';
import { followChat } from '../../server/web-api/browser/chat-events.ts';
import type { Chat, ChatHead, ChatQuestion, ChatTurn } from '../../server/web-api/browser/chat-types.ts';
import type { ChatAct } from '../../server/web-api/chat/chats.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, json, live, note, print, table } from '../terminal/screen.ts';
import { showMarkdown } from './show-markdown.ts';

type Files = Omit<ChatTurn['files'][number], 'mediaType'>[];
const listedMax = 30;

/** `first` are commands to run before the first line of input. */
export async function runChat(
  node: NodeAccess,
  {
    first,
    isJson,
    choice,
  }: { readonly first: readonly string[]; readonly isJson: boolean; readonly choice: NodeChoice },
) {
  let chat: Chat | undefined;
  let folders: string[] | undefined;
  let options: AskOptions = {};
  let files: Files = [];
  /** The question of a skill that the next line answers. */
  let open: ChatQuestion | undefined;
  let building: AbortController | undefined;
  const act = (wanted: ChatAct) =>
    readView<{ chat: string; warning?: string }>(node, '/page/chats', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(wanted),
    });
  const listChats = (sought = '') =>
    readView<ChatHead[]>(node, `/page/chats?q=${encodeURIComponent(sought)}`);

  function current() {
    const turn = chat?.turns.at(-1);
    if (turn === undefined) throw new AmpError('AMP-1502', 'Ask a question first.');
    return { chat: chat!.id, turn: turn.id, last: turn };
  }

  async function follow(id: string): Promise<void> {
    try {
      for await (const [now] of followChat(await request(node, `/page/chats/${id}`))) {
        chat = now;
        const { state, steps, draft, withdrawn, questions } = now.turns.at(-1)!;
        const step = `${withdrawn ? 'The draft is being replaced. ' : ''}${steps.at(-1) ?? 'Asking the mesh'}…`;
        const [question] = (process.stdin.isTTY && questions) || [];
        const isWorking = state === 'running' && question === undefined;
        live(isWorking ? draft || step : '');
        if (question !== undefined && question.id !== open?.id) note(describeQuestion(question));
        open = question;
      }
    } finally {
      open = undefined;
      live('');
    }
  }

  async function ask(wanted: Omit<Extract<ChatAct, { act: 'ask' }>, 'act' | 'chat'>): Promise<void> {
    const asked = await act({
      act: 'ask',
      chat: chat?.id,
      folders,
      takesQuestions: process.stdin.isTTY === true,
      ...options,
      ...wanted,
    });
    files = [];
    await follow(asked.chat);
    showTurn(current().last, isJson);
  }

  const commands: Record<string, readonly [usage: string, run: (words: string) => unknown]> = {
    new: [
      'starts a new conversation',
      () => {
        chat = undefined;
      },
    ],
    list: [
      '[WORDS] lists or searches your conversations',
      async (words) => printChats(...(await Promise.all([listChats(), listChats(words)]))),
    ],
    open: [
      'NUMBER continues a conversation of that list',
      async (number) => {
        const head = (await listChats())[Number(number) - 1];
        if (head === undefined) {
          throw new AmpError('AMP-1502', 'You have no such conversation. /list shows them.');
        }
        await follow(head.id);
        folders = current().last.folders?.slice();
        options = current().last.askOptions ?? {};
        for (const turn of chat!.turns.filter((_, at, all) => !all[at + 1]?.isRevision)) {
          note(block(turn.question, '> '));
          showTurn(turn, isJson);
        }
      },
    ],
    source: [
      'NUMBER shows a passage that the last answer cites',
      (number) => {
        const source = current().last.answer?.sources[Number(number) - 1];
        if (source === undefined) throw new AmpError('AMP-1502', 'The last answer has no such source.');
        print(labelOf(source), block(source.text, '│ '));
      },
    ],
    folders: [
      '[NAMES] uses only these folders, separated by commas, or else all',
      (names) => {
        folders = names === '' ? undefined : names.split(',').map((name) => name.trim());
      },
    ],
    vote: [
      '[COUNT] lets this many LLM agents answer independently and vote, or else ends voting',
      (count) => {
        options = { ...options, vote: count === '' ? undefined : parseVote(count) };
      },
    ],
    attach: [
      'FILE attaches a file to the next question',
      async (path) => files.push(await uploadFile(node, path)),
    ],
    again: [
      'regenerates the last answer',
      () => {
        const { question, files: attached } = current().last;
        return ask({ question, files: attached.map(({ mediaType: _, ...file }) => file), isRevision: true });
      },
    ],
    good: ['rates the last answer as good', () => act({ act: 'rate', ...ids(), rating: 'good' })],
    bad: ['rates the last answer as bad', () => act({ act: 'rate', ...ids(), rating: 'bad' })],
    correct: [
      'TEXT corrects the last answer, for all readers of its folders',
      async (text) => {
        await act({ act: 'correct', ...ids(), text });
        await follow(current().chat);
        note(current().last.receipt ?? '');
      },
    ],
    rename: [
      'TITLE renames this conversation',
      (title) => act({ act: 'rename', chat: current().chat, title }),
    ],
    delete: [
      'deletes this conversation on every machine',
      async () => {
        note((await act({ act: 'delete', chat: current().chat })).warning ?? 'Deleted.');
        chat = undefined;
      },
    ],
    build: [
      'GOAL builds software in the current folder, as "ampmesh build" does',
      async (goal) => {
        const { runBuild } = await import('../board/run-build.ts');
        const confirm = async (question: string) => {
          note(`${question} [y/N]`);
          return /^y(es)?$/i.test(String((await lines.next()).value).trim());
        };
        building = new AbortController();
        const flags = { ...choice, json: isJson };
        const code = await runBuild(goal || undefined, flags, { confirm, signal: building.signal }).finally(
          () => {
            building = undefined;
          },
        );
        if (!process.stdin.isTTY && code !== exitCodes.ok) process.exitCode = code;
      },
    ],
    exit: ['ends the chat', () => input.close()],
    help: [
      'shows this list',
      () => note(...Object.entries(commands).map(([name, [usage]]) => `/${name} ${usage}`)),
    ],
  };
  const ids = () => ({ chat: current().chat, turn: current().turn });

  async function run(line: string): Promise<void> {
    const [, name, words = ''] = /^\/(\w+)(?:\s+(.*))?$/.exec(line) ?? [];
    if (name === undefined) return line === '' ? undefined : ask({ question: line, files });
    if (!Object.hasOwn(commands, name)) {
      throw new AmpError('AMP-1502', `There is no command /${name}. /help lists them.`);
    }
    await commands[name]![1](words);
  }

  function fail(error: unknown): void {
    note(reasonOf(error));
    if (!process.stdin.isTTY) process.exitCode = exitCodes.failure;
  }

  await listChats();
  const input = createInterface({
    input: process.stdin,
    ...(process.stdin.isTTY && { output: process.stderr, prompt: '> ' }),
  });
  const typed = new Readable({ objectMode: true, read: () => undefined });
  const lines = typed[Symbol.asyncIterator]();
  input.on('line', (text) => {
    if (open === undefined) typed.push(text);
    else act({ act: 'reply', chat: chat!.id, question: open.id, text }).catch(fail);
  });
  let isOpen = true;
  input.on('close', () => {
    isOpen = false;
    typed.push(null);
  });
  input.on('SIGINT', () => {
    if (building?.signal.aborted === false) building.abort();
    else if (chat?.turns.at(-1)?.state === 'running') act({ act: 'stop', chat: chat.id }).catch(fail);
    else input.close();
  });
  if (process.stdin.isTTY) {
    note('Ask a question. /help lists the commands, Ctrl-C stops an answer, Ctrl-D exits.');
  }
  for (const line of first) await run(line).catch(fail);
  if (isOpen) input.prompt();
  for await (const line of lines) {
    await run(line.trim()).catch(fail);
    if (isOpen) input.prompt();
  }
}

function describeQuestion({ from, text, schema, refusal }: ChatQuestion): string {
  return `${refusal === undefined ? '' : `${refusal} `}${from} asks: ${text}${describeAnswers(schema)}`;
}

/** A conversation's number is its place among all, so that `/open` finds it. */
function printChats(all: readonly ChatHead[], found: readonly ChatHead[]): void {
  const rows = found
    .slice(0, listedMax)
    .map(({ id, title, at }) => [
      String(all.findIndex((head) => head.id === id) + 1),
      new Date(at).toLocaleDateString('sv'),
      title,
    ]);
  print(
    table(['Number', 'Date', 'Title'], rows),
    ...(found.length > listedMax ? [`and ${found.length - listedMax} more`] : []),
  );
}

async function uploadFile(node: NodeAccess, path: string): Promise<Files[number]> {
  checkAttachments([path]);
  const body = await readFile(path);
  const sha256 = hash('sha256', body);
  await request(node, `/blobs/${sha256}`, { method: 'PUT', body });
  return { sha256, bytes: body.length, name: basename(path) };
}

function showTurn(turn: ChatTurn, isJson: boolean): void {
  const { state, answer, draft, error } = turn;
  const hasSucceeded = () => answer && isWorkDone(answer);
  if (!process.stdin.isTTY && !hasSucceeded()) process.exitCode = exitCodes.failure;
  if (isJson) return print(json(turn));
  if (answer ?? draft) print('', block(showMarkdown(answer?.text ?? draft!, process.stdout)), '');
  const ending = {
    answered: [],
    done: [],
    partial: answer && !answer.needsInput ? [`${describePartial(answer)}.`, ...answer.open] : [],
    'not-found': ['No shared document answers this.'],
    stopped: ['Stopped. The text is unfinished and unchecked.'],
    failed: error === undefined ? ['An agent or its LLM failed.', ...(answer?.open ?? [])] : [error],
    erased: ['This answer came from a private folder, and has been erased.'],
    running: ['The node stopped sending this answer. /open 1 shows it again.'],
  }[answer?.outcome ?? state];
  if (ending.length > 0) note(...ending, '');
}
