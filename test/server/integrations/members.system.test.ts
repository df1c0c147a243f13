/** A shell script and a stand-in for a coding agent, each started by `ampmesh agent run`. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test, vi } from 'vitest';
import { memberWay } from '../../../apps/launch/adapters/member-flags.ts';
import { isFittingAsk, offerPlainly } from '../../../client/work/index.ts';
import {
  type Agent,
  ask,
  callForProposals,
  composeAnswer,
  type Did,
  openJobs,
  requestTask,
} from '../../../client.ts';
import { publishLocalNode } from '../../../node/local/local-nodes.ts';
import { ampmesh, fromRoot, isLong, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';

const { mesh, home, launch, carryJobs } = useIntegrationMesh();
const repo = join(mesh.folder, 'shop');
const can = 'Changes code in this repository';
const script = `#!/bin/sh
task=$(cat)
field() { printf %s "$task" | sed "s/.*\\"$1\\":\\"\\([^\\"]*\\)\\".*/\\1/"; }
case $task in
  *"too hard for the script"*) echo "no idea" >&2; exit 3 ;;
  *hang*up*) sleep 60 & echo $! > sleeper; wait ;;
  *capitals*) tr a-z A-Z < "$(field path)" > "$(field out)/loud.txt"; echo "The text is in capitals now." ;;
  *) printf %s "$task" ;;
esac`;
const git = (args: string, input = '') =>
  String(execFileSync('git', args.split(' '), { cwd: repo, env: home, input }));
const read = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8').trim() : '');
const startScript = () =>
  launch([
    ...ampmesh,
    'agent',
    'run',
    '--can',
    can,
    '--can',
    'Turns a poem into capitals',
    '--read-only',
    '--',
    './script.sh',
  ]);

let asker: Agent;
let coder: Did;
let shell: Did;
let running: ReturnType<typeof launch>;

beforeAll(async () => {
  asker = await mesh.attach(await mesh.start(), 'asker');
  mkdirSync(repo);
  for (const name of ['old.txt', 'dear.txt']) writeFileSync(join(repo, name), `${name}\n`);
  for (const args of [
    'init -qb main',
    'add .',
    '-c user.name=A -c user.email=a@a.invalid commit -qm first',
  ]) {
    git(args);
  }
  writeFileSync(join(mesh.folder, 'script.sh'), script, { mode: 0o755 });
  const standIn = `"${process.execPath}" "${fromRoot('test/server/integrations/stand-in-coder.ts')}"`;
  launch([...ampmesh, 'agent', 'run', '--acp', standIn, '--repo', repo, '--can', can]);
  running = startScript();
  coder = (await untilAble(asker, 'shop-coder-0')).did;
  shell = (await untilAble(asker, 'script-0')).did;
});

test('with equal bids the better record wins, and the lead changes when the record does', async () => {
  let contestCount = 0;
  /** On a busy machine a bid may be late: that is no contest, and the next one gets more time. */
  async function findWinner(bidMs = 100): Promise<Did> {
    let bidCount = 0;
    // Health is kept for each kind of work. With one kind, a busy machine would make the coder count as slow.
    const skill = `change code ${++contestCount}`;
    const end = await callForProposals(asker, {
      to: [coder, shell],
      content: 'Change code',
      skills: [skill],
      bidMs,
      leaseMs: 20_000,
      endMs: 60_000,
      onEvent(event) {
        if (event.kind === 'bid') bidCount += 1;
      },
    });
    return bidCount === 2 && end.kind === 'result' ? end.winner : findWinner(bidMs * 4);
  }
  const fail = (to: Did, who: string) =>
    expect(requestTask(asker, to, `Change code, too hard for the ${who}`)).rejects.toThrow('AMP-1407');
  await fail(coder, 'coder');
  for (let round = 0; round < 5; round += 1) expect(await findWinner()).toBe(shell);
  for (let round = 0; round < 20; round += 1) await fail(shell, 'script');
  for (let round = 0; round < 2; round += 1) expect(await findWinner()).toBe(coder);
});

test('a coding agent works in a copy, asks a person, and returns a patch that applies', async () => {
  const { approvals } = mesh.nodes[0]!.peer;
  const asked = requestTask(asker, coder, 'Please delete old.txt and delete dear.txt');
  for (const [file, verdict] of [
    ['old.txt', 'approve'],
    ['dear.txt', 'deny'],
  ] as const) {
    await until(() => approvals.list()[0]?.question.includes(file) === true);
    approvals.answer(approvals.list()[0]!.id, { verdict });
  }
  const { content, attachments = [] } = await asked;
  const patch = Buffer.from(await asker.blobs.get(attachments[0]!)).toString();
  expect(content).toMatchObject({ patch, markdown: expect.stringContaining('I wrote prompt.md.') });
  expect(git('status --short')).toBe('');
  git('apply', patch);
  expect(readdirSync(repo)).toEqual(['.git', 'dear.txt', 'prompt.md']);
  expect(readFileSync(join(repo, 'prompt.md'), 'utf8')).toContain(
    `\`\`\` task, from ${asker.did}\nPlease delete`,
  );
});

test.runIf(isLong)('a script answers `ampmesh ask -`, with files both ways', async () => {
  writeFileSync(join(mesh.folder, 'poem.txt'), 'quiet words');
  const { child, ended } = launch([...ampmesh, 'ask', '-', '--attach', 'poem.txt']);
  child.stdin.end('Turn this poem into capitals');
  expect(await ended).toMatchObject({ code: 0, stdout: expect.stringContaining('in capitals now') });
  expect(readFileSync(join(mesh.folder, 'ampmesh-out/loud.txt'), 'utf8')).toBe('QUIET WORDS');
});

test('cancelling a job stops its coding agent and withdraws its approval', async () => {
  carryJobs();
  const { approvals } = mesh.nodes[0]!.peer;
  const countOpen = () => approvals.list().filter(({ answer }) => answer === undefined).length;
  const jobs = openJobs(asker);
  const { id } = await jobs.start({ query: 'Change code: delete dear.txt', only: [coder] });
  await until(() => countOpen() === 1);
  await jobs.cancel(id);
  const mark = join(mesh.folder, 'session-cancelled');
  await until(() => countOpen() === 0 && read(mark) !== '' && !existsSync(`/proc/${read(mark)}/cwd`));
});

test('a task stays text, a failure has its reason, and a cancelled script ends with what it started', async () => {
  const text = '$(touch made) `touch made` ü';
  expect((await requestTask(asker, shell, text)).content).toMatchObject({ text, from: asker.did });
  await expect(requestTask(asker, shell, 'too hard for the script')).rejects.toThrow('exit code 3: no idea');
  const stop = new AbortController();
  const hanging = requestTask(asker, shell, 'hang up', { signal: stop.signal });
  const sleeper = () => read(join(mesh.folder, 'sleeper'));
  await until(() => sleeper() !== '');
  // A process has an empty command line during `exec`, just as it has after its death.
  await until(() => read(`/proc/${sleeper()}/cmdline`).startsWith('sleep'));
  stop.abort();
  await expect(hanging).rejects.toThrow();
  await until(() => read(`/proc/${sleeper()}/cmdline`) === '');
});

test('a task waits for a script that is not running', async () => {
  running.child.kill();
  await running.ended;
  const asked = requestTask(asker, shell, 'Later');
  startScript();
  expect((await asked).content).toMatchObject({ text: 'Later' });
});

test.each([
  [{}, ['cat'], '--can'],
  [{ can: [can] }, [], 'Give one of'],
  [{ can: [can] }, ['./no-such-script'], 'was not found'],
  [{ can: [can] }, [join(repo, 'dear.txt')], 'chmod +x'],
  [{ can: [can], acp: 'echo no >&2; exit 7', repo }, [], 'exit code 7: no'],
  [{ can: [can], acp: 'true', repo: mesh.folder }, [], '--repo'],
])('a member that cannot work says why before it joins: %#', async (flags, command, words) => {
  await expect(memberWay.open(flags, command)).rejects.toThrow(words);
});

test('a member does not bid on a request that is clearly for another agent, even when named', async () => {
  const counter = await mesh.attach(0, 'counter', [{ text: 'Counts the words of a text' }]);
  await mesh.attach(0, 'translator', [{ text: 'Translates a text into German' }]);
  await untilAble(asker, 'translator');
  async function offersFor(query: string): Promise<boolean> {
    const heard = Promise.withResolvers<boolean>();
    const stop = counter.on(
      'message',
      (message) => isFittingAsk(message) && heard.resolve(offerPlainly(counter, message, 0.1)),
    );
    await asker.send({ type: 'broadcast', to: counter.did, query });
    return heard.promise.finally(stop);
  }
  expect(await offersFor('Bake bread')).toBe(false);
  expect(await offersFor('Translate this text into German')).toBe(false);
  expect(await offersFor('Translate this text into German and count its words')).toBe(true);
});

test.runIf(isLong)(
  'a member reconnects to its node on another port, and its own error text is reported',
  async () => {
    vi.stubEnv('AMPMESH_HOME', home.AMPMESH_HOME);
    const publish = ({ agentUrl, httpUrl, tokenFile, agentTokenFile } = mesh.nodes[0]!) =>
      publishLocalNode({
        agentUrl,
        httpUrl,
        tokenFile,
        agentTokenFile,
        name: 'n0',
        pid: process.pid,
        mesh: mesh.mesh,
        startedAtMs: 0,
      });
    publish();
    launch([...ampmesh, 'agent', 'run', '--can', 'Tunes pianos', '--', 'false']);
    await untilAble(asker, 'false-0');
    await mesh.nodes[0]!.stop();
    publish(await mesh.restart(0));
    const later = await mesh.attach(0, 'later');
    await untilAble(later, 'false-0');
    const { open } = composeAnswer(await ask(later, { query: 'Tune my piano', firstOfferMs: 30_000 }));
    expect(open).toEqual([expect.stringContaining('false-0: failed: it ended with exit code 1)')]);
  },
);
