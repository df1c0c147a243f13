/** `/build GOAL` in the web UI's chat. It runs `ampmesh build` in a folder that belongs to the conversation. */
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text as readAll } from 'node:stream/consumers';
import { git } from '../../../apps/build/git/index.ts';
import { startMemberProcess } from '../../../apps/host/member-process.ts';
import type { Agent } from '../../../client/connection/index.ts';
import { homeFolder } from '../../../node/local/home-folder.ts';
import { commandArguments, findNodeProgram } from '../../../node/local/own-command.ts';
import { fenceText } from '../../../protocol/models/fence.ts';
import type { ChatTurn } from '../browser/chat-types.ts';
import type { KeptTurn } from './chat-store.ts';
import type { KeptAnswer } from './describe-answer.ts';

export interface BuildTurnInit {
  readonly chat: string;
  /** The flags with which a command reaches this node. */
  readonly nodeFlags: readonly string[];
  readonly signal: AbortSignal;
  addStep(step: string): void;
}

const planFile = '.git/ampmesh-plan.yaml';

/** `/build GOAL` asks for a plan, "yes" starts the plan before it, and `/build` alone resumes. */
export function readBuildWish(question: string, last: ChatTurn | undefined): ChatTurn['build'] {
  if (last?.build?.step === 'plan' && last.state === 'done' && /^y(es)?$/i.test(question)) {
    return { step: 'start', goal: last.build.goal };
  }
  const [command, goal = ''] = /^\/build(?:\s+([\s\S]*))?$/.exec(question) ?? [];
  return command === undefined ? undefined : { step: goal === '' ? 'resume' : 'plan', goal };
}

export async function runBuildTurn(agent: Agent, turn: KeptTurn, init: BuildTurnInit): Promise<KeptAnswer> {
  const { step, goal } = turn.build!;
  const cwd = homeFolder('builds', init.chat);
  mkdirSync(cwd, { recursive: true });
  const words = {
    plan: ['--dry-run', '--', goal],
    start: ['--plan', planFile, '--yes', '--', goal],
    resume: [],
  }[step];
  const { output, isComplete } = await runCommand(cwd, words, init);
  const quoted = fenceText({ text: output, origin: 'text' });
  if (step === 'plan') {
    return toAnswer(`${quoted}\n\nStart this plan, or send \`/build\` with another goal.`, {});
  }
  const latest = [
    'for-each-ref',
    '--count=1',
    '--sort=-committerdate',
    '--format=%(refname)',
    'refs/heads/build',
  ];
  await git(cwd, ['merge', '--ff-only', (await git(cwd, latest)) || 'HEAD']);
  const archive = join(cwd, '.git/project.zip');
  await git(cwd, ['archive', '--output', archive, 'HEAD']);
  const file = await agent.blobs.put('project.zip', 'application/zip', readFileSync(archive));
  rmSync(archive);
  const place = fenceText({ text: cwd, origin: 'text' });
  return toAnswer(
    `${quoted}\n\nThe result is merged in this folder. A further \`/build\` continues there.\n\n${place}`,
    {
      files: [{ ...file, from: agent.did }],
      ...(!isComplete && { outcome: 'partial', open: ['The report lists what is missing.'] }),
    },
  );
}

/** @throws Error with the command's message, if it printed neither a plan nor a report */
async function runCommand(
  cwd: string,
  words: readonly string[],
  { nodeFlags, signal, addStep }: BuildTurnInit,
) {
  const command = [findNodeProgram(), ...commandArguments('build', ...nodeFlags, ...words)];
  const running = startMemberProcess(command, { cwd, env: { NO_COLOR: '1' }, signal });
  running.stdin.end();
  createInterface({ input: running.stderr }).on('line', (line) => line.trim() && addStep(line));
  const [output, failure] = await Promise.all([readAll(running.stdout), running.failure]);
  signal.throwIfAborted();
  if (output.trim() === '') {
    throw new Error(failure?.replace(/^it ended with exit code \d+: /, '') ?? 'No result.');
  }
  return { output: output.replace(/^To get the result.*/m, '').trim(), isComplete: failure === undefined };
}

function toAnswer(text: string, more: Partial<KeptAnswer>): KeptAnswer {
  const none = { open: [], notes: [], sources: [], files: [], participants: [], conflicts: [], authors: [] };
  const unset = { vote: undefined, basis: undefined, privateOwners: undefined };
  return { ...none, ...unset, outcome: 'answered', text, body: text, needsInput: false, ...more };
}
