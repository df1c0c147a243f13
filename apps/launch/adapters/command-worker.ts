/** Runs a command as a worker. Each task starts one process, which reads the task on stdin and prints the result. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { delimiter, join, parse } from 'node:path';
import { notItsDomain, type TeamContent } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { parseJsonExactly } from '../../../protocol/json.ts';
import type { AgentSeat } from '../../host/agent-kind.ts';
import { runCommand } from '../../host/member-process.ts';
import type { OutsideRequest, OutsideWorker } from './worker-types.ts';

/** @throws AmpError AMP-2205 for a command that cannot be started */
export function openCommandWorker(command: readonly string[], hasMesh = false): OutsideWorker {
  const [program = '', script = ''] = command;
  checkStartable(program);
  const { name } = parse(!program.includes('./') && existsSync(script) ? script : program);
  async function work(request: OutsideRequest, { agent }: AgentSeat): Promise<TeamContent> {
    if (!hasMesh) return runFor(command, request, {});
    const { withMeshEndpoint } = await import('./mesh-endpoint.ts');
    return withMeshEndpoint(agent, (url) => runFor(command, request, { AMPMESH_MESH_URL: url }));
  }
  return { name, concurrencyMax: 4, work, vote: work };
}

/** @throws AmpError AMP-2205 */
export function checkStartable(program: string): void {
  const trouble = process.platform === 'win32' ? undefined : findStartProblem(program);
  if (trouble !== undefined) throw new AmpError('AMP-2205', `"${program}" ${trouble}.`);
}

function findStartProblem(program: string): string | undefined {
  const folders = program.includes('/') ? [''] : (process.env.PATH ?? '').split(delimiter);
  const path = folders
    .map((folder) => join(folder, program))
    .find((path) => existsSync(path) && statSync(path).isFile());
  if (path === undefined) {
    return existsSync(program) ? `is not on the PATH: write ./${program}` : 'was not found';
  }
  const { mode, size } = statSync(path);
  if ((mode & 0o111) === 0) return `may not be executed: chmod +x ${program}`;
  const isFromWindows = size < 2 ** 20 && /^(\ufeff#!|#!.*\r\n)/.test(readFileSync(path, 'utf8'));
  return isFromWindows
    ? 'cannot be started as it is saved: save it with LF line ends and without a BOM'
    : undefined;
}

async function runFor(
  command: readonly string[],
  { work, text, files, out, ballot }: OutsideRequest,
  env: Readonly<Record<string, string>>,
): Promise<TeamContent> {
  const { id, from, content, deadlineAt, isResumed, revise, known, conversation, signal } = work;
  const line = JSON.stringify({
    id,
    from,
    text,
    content,
    files,
    out,
    deadlineAt,
    isResumed,
    revise,
    known,
    conversation,
    ballot,
  });
  const printed = await runCommand(command, { line, env, signal, out, outName: 'the folder `out`' }).catch(
    (error: unknown) => {
      // Exit code 77 conventionally means "skipped".
      throw error instanceof Error && /^it ended with exit code 77\b/.test(error.message)
        ? new Error(notItsDomain)
        : error;
    },
  );
  return readPrinted(printed.trimEnd());
}

/** Parses a command's output. A JSON object becomes data; anything else stays text. */
function readPrinted(text: string): TeamContent {
  try {
    return text.trimStart().startsWith('{') ? (parseJsonExactly(text) as Record<string, unknown>) : text;
  } catch {
    return text;
  }
}
