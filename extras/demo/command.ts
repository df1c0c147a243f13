/** `ampmesh demo`: five nodes and their agents as processes on this machine, and a job on a real file. */
import { rmSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Command } from 'commander';
import { askDeadlineMs } from '../../apps/jobs/job/index.ts';
import { summariseJob } from '../../cli/ask/job-summary.ts';
import { describeEnd } from '../../cli/ask/print-outcome.ts';
import { runAsk } from '../../cli/ask/run-ask.ts';
import { showMarkdown } from '../../cli/ask/show-markdown.ts';
import { exitCodes } from '../../cli/terminal/exit.ts';
import { block, json, type Line, print } from '../../cli/terminal/screen.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { teams } from '../agents/catalog.ts';
import { type DemoMesh, startDemoMesh } from '../demo/demo-mesh.ts';
import { type DemoTeam, startDemoTeam, teamQuestion } from '../demo/demo-team.ts';
import { runLatencyDemo } from '../demo/latency-demo.ts';
import { type AppCheck, startAndCall } from '../demo/run-app.ts';
import { runCompanyDemo } from './company-demo.ts';
import { runIncidentDemo } from './incident-demo.ts';
import { runOnCallDemo } from './on-call-demo.ts';
import { runSwarmDemo } from './swarm-demo.ts';

interface DemoFlags {
  readonly once?: boolean;
  readonly json?: boolean;
  readonly sequential?: boolean;
  readonly nodes: string;
  readonly out: string;
  readonly pace: string;
}

const dataFolder = fileURLToPath(new URL('../../examples/data', import.meta.url));

/** The interval of progress messages while the demo waits for a busy machine. */
const busyMs = 10_000;
const closingMs = 3_000;
/** The number of answer lines shown, so that question, team and answer fit on one screen. */
const answerLinesMax = 20;

interface DemoJob {
  readonly name: string;
  readonly agents: readonly string[];
  readonly intent: string;
  readonly files: readonly string[];
  readonly vote?: number | undefined;
}

const jobs: Readonly<Record<string, DemoJob>> = {
  data: {
    name: 'data',
    agents: teams.data,
    intent: 'What stands out in this data? Write a report with charts.',
    files: [join(dataFolder, 'sales.csv')],
  },
  saas: { name: 'saas', agents: teams.saas, intent: 'Build me a SaaS app for task management', files: [] },
  team: { name: 'team', agents: [], intent: teamQuestion, files: [] },
  travel: { name: 'travel', agents: teams.travel, intent: 'Book travel to NYC', files: [] },
};

const starters = new Map([
  ['company', runCompanyDemo],
  ['incident', runIncidentDemo],
  ['on-call', runOnCallDemo],
  ['swarm', runSwarmDemo],
]);

export function addCommand(program: Command): void {
  program
    .command('demo [jobs...]')
    .summary('start an example mesh on this machine, and ask it')
    .addHelpText(
      'before',
      `Examples:
  ampmesh demo swarm            five nodes shorten a tour, reject false scores and survive a crash. Needs no LLM
  ampmesh demo incident         one question leads through notes, a log, a database and git history on three nodes. Needs no LLM
  ampmesh demo on-call          agents that repair a bad release on four nodes, then that question and an exact query. Needs no LLM (npm start)
  ampmesh demo company          a company's files on three nodes, with a link to the chat
  ampmesh demo                  the data, SaaS and team jobs; stays up for your own "ampmesh ask"
  ampmesh demo saas --once      only the SaaS job, then exit
  ampmesh demo team             owners of documents answer; with a local LLM they bid and vote
  ampmesh demo data --json      one line of JSON at the end
  ampmesh demo latency          an incident: a team, a vote with a Byzantine voter, a killed worker, a killed voter
`,
    )
    .option('--once', 'exit when the example jobs have finished')
    .option(
      '--sequential',
      'repeat the job that builds a web app, with only one agent working at a time. Then compare the durations of the two runs',
    )
    .option('--json', 'print the result as one line of JSON')
    .option('--nodes <count>', 'number of nodes to start', '5')
    .option('--out <folder>', 'folder for the results', 'ampmesh-out')
    .option(
      '--pace <factor>',
      'factor for the time that the demo agents spend on simulated work. A smaller factor makes the demo faster',
      '0.25',
    )
    .action(async (names: readonly string[], flags: DemoFlags) => {
      await runDemo(names, flags);
      // A WebSocket waits without limit for its node to confirm the close, and Wine keeps a killed node's socket open.
      setTimeout(() => process.exit(), closingMs).unref();
    });
}

async function runDemo(names: readonly string[], flags: DemoFlags): Promise<void> {
  const starter = starters.get(names[0] ?? '');
  // Five agents of its own, kills among them: it brings its mesh along.
  if (names.length === 1 && names[0] === 'latency') {
    return runLatencyDemo({ out: resolve(flags.out), isJson: flags.json === true });
  }
  if (names.length === 1 && starter) {
    return starter({
      out: resolve(flags.out),
      isJson: flags.json === true,
      stopped: flags.once ? undefined : signalled(),
    });
  }
  // `npm start -- saas` names another demo after its own.
  if (starter) return runDemo(names.slice(1), flags);
  const chosen = (names.length === 0 ? ['data', 'saas', 'team'] : names).map((name) => {
    const job = jobs[name];
    if (job === undefined) {
      throw new AmpError(
        'AMP-1502',
        `There is no demo "${name}"; there are ${Object.keys(jobs).join(', ')}, company, incident, latency, on-call, swarm.`,
      );
    }
    return job;
  });
  const nodeCount = Number(flags.nodes);
  if (!Number.isSafeInteger(nodeCount) || nodeCount < 1 || nodeCount > 50) {
    throw new AmpError('AMP-1502', `--nodes must be from 1 to 50, not "${flags.nodes}".`);
  }
  const isJson = flags.json === true;
  const say = (line: Line): void => {
    if (!isJson) print(typeof line === 'string' ? block(line) : line);
  };
  const out = resolve(flags.out);
  const folder = join(out, `.mesh-${process.pid}`);
  const startedAtMs = Date.now();
  // Start only the first job's agents now, so that the first answer arrives sooner.
  const { agents } = chosen[0]!;
  say(
    `Starting ${countOf(nodeCount, 'node')}${agents.length === 0 ? '' : ` and ${agents.length} agents`} on this machine. The mesh will be asked:`,
  );
  for (const job of chosen) say(`  ${describeQuestion(job)}`);
  const stopped = signalled();
  const apps: AppCheck[] = [];
  let team: DemoTeam | undefined;
  let upCount = 0;
  const waiting = setInterval(
    () => say(`… ${upCount} of ${countOf(nodeCount, 'node')} up after ${seconds(startedAtMs)}`),
    busyMs,
  );
  const mesh = await startDemoMesh({
    folder,
    nodeCount,
    agents,
    mesh: `demo-${process.pid}`,
    pace: Number(flags.pace),
    onNode: () => {
      upCount += 1;
    },
    onEnd: (name) => say(`           ${name} ended`),
  }).finally(() => clearInterval(waiting));
  try {
    say(`All are up after ${seconds(startedAtMs)}.`);
    const summaries: unknown[] = [];
    for (const job of chosen) {
      await joinMissing(mesh, job, say);
      if (job.name === 'team') team ??= await startDemoTeam(mesh.nodes, folder, say);
      const vote = job.name === 'team' ? team?.vote : undefined;
      const { summary, app } = await runJob(mesh, { ...job, vote }, { out, say, isJson });
      summaries.push(summary);
      if (app !== undefined) apps.push(app);
    }
    if (flags.sequential === true) summaries.push(await runBaseline(Number(flags.pace), say));
    if (isJson) {
      print(
        json({
          nodes: mesh.nodes.length,
          agents: mesh.agents.length,
          jobs: summaries,
          durationMs: Date.now() - startedAtMs,
        }),
      );
    }
    if (flags.once === true) return;
    say(describeRest(apps));
    await stopped;
  } finally {
    for (const app of apps) app.stop();
    await team?.stop();
    await mesh.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Runs the baseline: the same agents without a mesh, one after the other, each seeing only earlier results. */
async function runBaseline(pace: number, say: (line: Line) => void): Promise<unknown> {
  const { runSequentially } = await import('../agents/sequential.ts');
  const { experts } = await import('../agents/saas/index.ts');
  const { durationMs, contributions } = await runSequentially(experts, { intent: jobs.saas!.intent, pace });
  say(
    `
Run sequentially, the same ${contributions.length} agents take ${(durationMs / 1_000).toFixed(1)} s.`,
  );
  return {
    name: 'saas-sequential',
    durationMs,
    contributions: contributions.map((contribution) => ({ by: contribution.from, kind: contribution.kind })),
  };
}

async function joinMissing(mesh: DemoMesh, job: DemoJob, say: (line: Line) => void): Promise<void> {
  const here = new Set(mesh.agents.map((agent) => agent.name));
  const missing = job.agents.filter((name) => !here.has(name));
  if (missing.length === 0) return;
  say(`\n${missing.length} more agents join …`);
  await mesh.startAgents(missing);
}

interface JobContext {
  readonly out: string;
  readonly say: (line: Line) => void;
  readonly isJson: boolean;
}

async function runJob(
  mesh: DemoMesh,
  job: DemoJob,
  { out, say, isJson }: JobContext,
): Promise<{ readonly summary: unknown; readonly app: AppCheck | undefined }> {
  say(`\n> ampmesh ask ${describeQuestion(job)}\n`);
  const folder = join(out, job.name);
  const outcome = await runAsk({
    showsOffers: true,
    intent: job.intent,
    attach: job.files,
    team: { vote: job.vote },
    out: folder,
    deadlineMs: askDeadlineMs,
    nodes: mesh.nodes,
    write: isJson ? undefined : say,
    isColoured: process.stdout.isTTY === true && process.env.NO_COLOR === undefined,
    columns: process.stdout.columns,
  });
  const answer = beginningOf(showMarkdown(outcome.answer.text, process.stdout), outcome.files[0]!);
  say(`\n${answer}\n`);
  if (!isJson) print(...describeEnd(outcome));
  // When the deliverable is an app, it is started and called.
  const app = outcome.files.includes(join(folder, 'start.js')) ? await startAndCall(folder) : undefined;
  if (app !== undefined) say(`\nThe app was started and answers: ${app.lines.join('; ')}.`);
  if (outcome.result.end !== 'complete' && outcome.result.end !== 'incomplete') {
    process.exitCode = exitCodes.failure;
  }
  const summary = {
    name: job.name,
    ...summariseJob(outcome.result, job.intent, outcome.answer),
    files: outcome.files,
    ...(app === undefined ? {} : { app: app.lines }),
  };
  return { summary, app };
}

/** Formats a demo job as the arguments of `ampmesh ask`. */
function describeQuestion({ intent, files, vote }: DemoJob): string {
  return [
    `"${intent}"`,
    ...files.map((file) => `--attach ${relative('', file)}`),
    ...(vote === undefined ? [] : [`--vote ${vote}`]),
  ].join(' ');
}

/** Returns the beginning of a long answer, so that the question stays on the screen. */
function beginningOf(answer: string, file: string): string {
  const lines = answer.split('\n');
  if (lines.length <= answerLinesMax) return answer;
  return `${lines.slice(0, answerLinesMax).join('\n').trimEnd()}\n… the whole answer is in ${file}`;
}

function describeRest(apps: readonly AppCheck[]): string {
  return [
    ...apps.map(
      (app) => `
The app runs at ${app.url} until you press Ctrl-C.`,
    ),
    '\nThe mesh stays up for your own questions. In another terminal:',
    '  npx ampmesh ask "what stands out in this data?" --attach your.csv',
    '  npx ampmesh open',
    '  npx ampmesh agents',
    '  npx ampmesh events -f',
    'Ctrl-C ends it.',
  ].join('\n');
}

function signalled(): Promise<void> {
  return new Promise((resolveSignal) => {
    const onSignal = (): void => {
      process.exitCode = exitCodes.interrupted;
      resolveSignal();
    };
    process.once('SIGINT', onSignal);
    process.once('SIGTERM', onSignal);
  });
}

function seconds(sinceMs: number): string {
  return `${((Date.now() - sinceMs) / 1_000).toFixed(1)} s`;
}
