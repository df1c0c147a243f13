// The hook that `ampmesh mcp install` configures. It passes the assistant's event to the MCP server of the same window,
// and prints the reply. It runs at every tool call, so it is plain CommonJS and loads nothing else of ampmesh.
const { readdirSync, readFileSync } = require('node:fs');
const { join, sep } = require('node:path');

/** The server replies sooner. This limit is for one that is stopped or overloaded. */
const timeoutMs = 3_000;
/** A shell or two may stand between the assistant and its hook. */
const ancestorsMax = 3;

function main() {
  const readFlag = (name) => process.argv[process.argv.indexOf(name) + 1];
  const event = process.argv.at(-1);
  const input = JSON.parse(readFileSync(0, 'utf8').trim() || '{}');
  const window = findWindow(readFlag('--registry'), readFlag('--assistant'), input);
  if (window === undefined) return;

  let reply = '';
  const socket = require('node:net').connect(window.socket).setEncoding('utf8');
  if (event !== 'wait') socket.setTimeout(timeoutMs, () => socket.destroy(new Error('no reply in time')));
  socket.on('error', report);
  socket.on('data', (text) => {
    reply += text;
  });
  socket.on('end', () => {
    if (!reply.endsWith('\n')) return;
    const { stdout, stderr, code } = JSON.parse(reply);
    if (stdout) process.stdout.write(stdout);
    if (stderr) process.stderr.write(stderr);
    process.exitCode = code;
  });
  socket.write(`${JSON.stringify({ event, input })}\n`);
}

/** A session stays with its server. A new one gets the server that the same process has started. */
function findWindow(registry, assistant, input) {
  const session = input.session_id ?? input.conversation_id;
  const windows = listWindows(registry).filter((one) => one.assistant === assistant);
  const known =
    windows.find((one) => one.caller !== undefined && one.caller === session) ??
    windows.find((one) => one.sessions.includes(session));
  if (known !== undefined || windows.length === 0) return known;

  const folder = `${input.cwd ?? input.workspace_roots?.[0] ?? process.cwd()}${sep}`;
  const isInFolder = ({ project }) => folder.startsWith(`${project}${sep}`);
  // Cursor starts hooks and servers from different processes.
  const ancestors = assistant === 'cursor' ? undefined : listAncestors();
  const parent = ancestors?.find((pid) => windows.some((one) => one.parent === pid));
  const candidates = windows.filter((one) =>
    ancestors === undefined ? isInFolder(one) : one.parent === parent,
  );

  return candidates.sort(
    (a, b) =>
      isInFolder(b) - isInFolder(a) || a.sessions.length - b.sessions.length || b.startedAtMs - a.startedAtMs,
  )[0];
}

function listWindows(registry) {
  const names = unlessGone(() => readdirSync(registry)) ?? [];
  return names
    .filter(
      (name) => /^\d+\.json$/.test(name) && unlessGone(() => process.kill(Number.parseInt(name, 10), 0)),
    )
    .flatMap((name) => unlessGone(() => JSON.parse(readFileSync(join(registry, name), 'utf8'))) ?? []);
}

/** The nearest first. Windows has no cheap way to list them. */
function listAncestors() {
  if (process.platform === 'win32') return undefined;
  const pids = [process.ppid];
  while (pids.length < ancestorsMax && pids.at(-1) > 1)
    pids.push(Number(unlessGone(() => readParent(pids.at(-1)))));
  return pids;
}

function readParent(pid) {
  if (process.platform === 'linux')
    return readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1).split(' ')[1];
  return require('node:child_process').spawnSync('ps', ['-o', 'ppid=', '-p', String(pid)]).stdout;
}

function unlessGone(read) {
  try {
    return read();
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EPERM'].includes(error.code)) return undefined;
    throw error;
  }
}

/** Assistants may read another exit code than 0 as "block this turn". */
function report(error) {
  process.stderr.write(`The ampmesh hook failed: ${error.message}\n`);
}

exports.listAncestors = listAncestors;

try {
  if (require.main === module) main();
} catch (error) {
  report(error);
}
