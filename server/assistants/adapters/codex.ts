/** Codex. Its hooks omit exit codes and the sandbox, so these two are read from the end of the session's log. */
import { once } from 'node:events';
import { closeSync, existsSync, fstatSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { spawn } from 'cross-spawn';
import type { Adapter, HookInput } from './adapter.ts';
import { claude } from './claude.ts';

const tailBytes = 2 ** 20;
const queueTimeoutMs = 60_000;

/** A log lies in `sessions/YEAR/MONTH/DAY/`. Codex does not pass `CODEX_HOME` to its MCP servers. */
const findHome = (transcript: string) => join(transcript, '../../../../..');

export const codex: Adapter = {
  write: claude.write,

  readResult(_event, input) {
    const code: unknown = findLastRecord(input, `"type":"CommandExecution","id":"${input.tool_use_id}"`)?.item
      ?.exit_code;
    return typeof code === 'number'
      ? { hasFailed: code !== 0, output: String(input.tool_response) }
      : undefined;
  },

  asksPerson(input) {
    const turn = findLastRecord(input, '"type":"turn_context"');
    if (turn === undefined) return undefined;
    const isConfined = turn.sandbox_policy?.type === 'read-only' || turn.approval_policy === 'untrusted';
    return isConfined && (turn.approvals_reviewer ?? 'user') === 'user';
  },

  async wake(message, { session_id: thread, transcript_path: transcript }) {
    const child = spawn('codex', ['queue', `--thread=${thread}`, '--message', message], {
      env: { ...process.env, ...(transcript && { CODEX_HOME: findHome(transcript) }) },
      stdio: 'ignore',
      timeout: queueTimeoutMs,
    });
    const [code, signal] = await once(child, 'exit');
    if (code !== 0) throw new Error(`"codex queue" ended with ${code ?? signal}`);
  },

  listMemoryFiles(transcript, project) {
    const path = join(findHome(transcript), 'memories/MEMORY.md');
    // One file has the sections of all projects.
    const isOfProject = (section: string) => {
      const folders = [...section.matchAll(/^applies_to: cwd=([^;\n]+)/gm)];
      return folders.length > 0 && folders.every((match) => match[1]!.trim() === project);
    };
    const select = (text: string) =>
      text
        .split(/^(?=# )/m)
        .filter(isOfProject)
        .join('');
    return existsSync(path) ? [{ path, select }] : [];
  },
};

/** Quotation marks in a record's texts are escaped, so a tool's output cannot contain `marker`. */
function findLastRecord({ transcript_path: path }: HookInput, marker: string) {
  if (path === undefined || !existsSync(path)) return undefined;
  const file = openSync(path, 'r');
  try {
    const { size } = fstatSync(file);
    const tail = Buffer.alloc(Math.min(size, tailBytes));
    readSync(file, tail, 0, tail.length, size - tail.length);

    const wholeLines = tail
      .toString()
      .split('\n')
      .slice(size > tailBytes ? 1 : 0, -1);
    return JSON.parse(wholeLines.findLast((line) => line.includes(marker)) ?? '{}').payload;
  } finally {
    closeSync(file);
  }
}
