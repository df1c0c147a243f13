/**
 * The commands that the README prints, and that of the simulator, run as they stand there. Those of the first five minutes always; with
 * the long tier the others too, which take minutes.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bin } from '../../../test/harness/command.ts';
import { isLong } from '../../../test/tiers.ts';
import { teams } from '../../agents/catalog.ts';
import { startMesh, type TestMesh } from '../agents/mesh.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-readme-'));
const readme = ['README.md', 'docs/concepts.md', 'sim/README.md']
  .map((page) => readFileSync(join(root, page), 'utf8'))
  .join('\n');

interface Expected {
  /** What a reader sees of it. */
  readonly says: RegExp;
  /** Goes on until Ctrl-C: the next commands of the block run beside it. */
  readonly staysUp?: boolean;
  /** What is different on the machine that it is meant for. */
  readonly env?: Readonly<Record<string, string>>;
}

/** By how the command begins. A command in the README that has no row fails. */
const firstMinutes: Readonly<Record<string, Expected>> = {
  'ampmesh ask': { says: /^(?=[\s\S]*Complete after)[\s\S]*far outside the usual/ },
  'ampmesh agents': { says: /report-writer/ },
  'ampmesh discover': { says: /Draw SVG charts/ },
  'ampmesh decisions ask': { says: /^no \(by ballot\)$/m },
  'ampmesh open': { says: /^http:.*#code=\S+$/m },
  'ampmesh status': { says: /^onlineAgentCount +[1-9]/m },
  'ampmesh events -f': { says: /attaches to/, staysUp: true },
};

const others: Readonly<Record<string, Expected>> = {
  'npm start -- company': { says: /Garrick Hulme[\s\S]*#code=[\s\S]*Ctrl-C ends it/, staysUp: true },
  'npm start -- swarm': { says: /#code=[\s\S]*was killed[\s\S]*Ctrl-C ends it/, staysUp: true },
  'npm start': {
    says: /kills the leader[\s\S]*has taken over[\s\S]*: repaired[\s\S]*applied: roll-back\n[\s\S]*Lower the MTU[\s\S]*Ctrl-C ends it/,
    staysUp: true,
  },
  'cli/ampmesh.js agent dev': { says: /water: yes/, staysUp: true },
  'ampmesh agent dev': { says: /counter.*"words":3/, staysUp: true },
  'ampmesh agent new': { says: /my-agents/ },
  'ampmesh demo latency': { says: /certificate verify/ },
  'ampmesh sim sweep': { says: /agreement-byzantine|my-swarm/ },
  'ampmesh sim calibrate': { says: /nodes/ },
  'ampmesh sim new': { says: /my-swarm/ },
  'ampmesh sim run': { says: /On real nodes, \d+ seeds:[\s\S]*simulated/ },
  'ampmesh agent run': { says: /my-swarm-3 joined/, staysUp: true },
};

const allBlocks = [...readme.matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(([, text = '']) =>
  text
    .trim()
    .split('\n')
    .map((line) => line.replace(/\s+#\s.*$/, '').replace('npm ci && ', ''))
    .filter((line) => line !== 'npm test'),
);
/** Some blocks need the service on several machines, so `test/package/readme.ts` runs them. */
const needsService =
  /^(ampmesh (up|add|call|cluster|query|deploy|mcp|agent new my-agents --typescript)|export OPENAI_)/;
const blocks = allBlocks.filter(([first]) => !needsService.test(first!));
const isFirst = (block: readonly string[]) => block.some((line) => expectedOf(line, firstMinutes));

function expectedOf(line: string, rows: Readonly<Record<string, Expected>>): Expected | undefined {
  return Object.entries(rows).find(([start]) => line.startsWith(start))?.[1];
}

interface Running {
  readonly child: ChildProcess;
  readonly said: string;
}

/** Resolves when a command exits, or when a long-running command has printed the expected text. */
function run(
  line: string,
  { says, staysUp }: Expected,
  env: Readonly<Record<string, string>>,
): Promise<Running> {
  const child = spawn('sh', ['-c', line], {
    cwd: folder,
    // A group of its own, so that Ctrl-C reaches all of it.
    detached: true,
    env: {
      HOME: folder,
      // Not the folder itself: its `agents` links to the source tree.
      AMPMESH_HOME: join(folder, 'home'),
      NO_COLOR: '1',
      AMPMESH_MODEL_URLS: '',
      ...env,
      PATH: [folder, process.env.PATH].join(delimiter),
    },
  });
  return new Promise((resolve, reject) => {
    let said = '';
    const hear = (chunk: Buffer): void => {
      said += chunk.toString();
      if (staysUp === true && says.test(said)) resolve({ child, said });
    };
    child.stdout.on('data', hear);
    child.stderr.on('data', hear);
    child.once('close', (code) => {
      if (code === 0 && says.test(said)) resolve({ child, said });
      else reject(new Error(`"${line}" ended with ${code} and said:\n${said.slice(-3_000)}`));
    });
  });
}

function interrupt({ child }: Running): Promise<void> {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) return resolve();
    child.once('close', () => resolve());
    process.kill(-child.pid!, 'SIGINT');
  });
}

beforeAll(() => {
  const command = join(folder, 'ampmesh');
  writeFileSync(command, `#!/bin/sh\nexec "${process.execPath}" "${bin}" "$@"\n`);
  chmodSync(command, 0o755);
  for (const name of ['agents', 'examples', 'package.json', 'cli']) {
    symlinkSync(join(root, name), join(folder, name));
  }
});
afterAll(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));

test('each command of the README has a test', () => {
  expect(readme).toContain(readFileSync(join(root, 'examples/agents/survey.ts'), 'utf8'));
  const known = [...Object.keys(firstMinutes), ...Object.keys(others)];
  for (const line of blocks.flat()) {
    expect(
      known.filter((start) => line.startsWith(start)),
      line,
    ).not.toEqual([]);
  }
});

describe('the first five minutes', () => {
  let mesh: TestMesh;
  beforeAll(async () => {
    mesh = await startMesh({ nodes: 1, agents: [...new Set([...teams.data, ...teams.saas])] });
  });
  afterAll(() => mesh.stop());

  test.concurrent.each(blocks.filter(isFirst).flat())('%s', async (line) => {
    // As on one's own machine, where commands find the operator's key.
    const { agentUrl, token } = mesh.nodes[0]!;
    const running = await run(line, expectedOf(line, firstMinutes)!, {
      AMPMESH_NODE: agentUrl,
      AMPMESH_TOKEN: token,
    });
    await interrupt(running);
  });
});

describe.runIf(isLong)('the other commands', () => {
  // What stays up stays, as at a reader's: the agents of a swarm join the nodes that run.
  const running: Running[] = [];
  // Both pages create the same experiment, which can be done only once.
  const done = new Set<string>();
  afterAll(() => Promise.all(running.map(interrupt)));

  test.each(blocks.filter((block) => !isFirst(block)))('%s', { timeout: 900_000 }, async (...block) => {
    for (const line of block.filter((command) => !done.has(command))) {
      done.add(line);
      const link = /ampmesh:join#[\w-]+/.exec(running.map(({ said }) => said).join('\n'))?.[0] ?? '';
      // What a reader puts in place of the example's own.
      const typed = line.replace('10.0.0.5', '127.0.0.1').replace('ampmesh:join#…', link);
      const expected = expectedOf(line, others)!;
      const started = await run(typed, expected, expected.env ?? {});
      // With a second mesh running, later commands would have to name one.
      if (line === 'npm start' || line === 'npm start -- swarm') await interrupt(started);
      else running.push(started);
    }
  });
});
