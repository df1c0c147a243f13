/** Teams of three agents with models, each team of a trade of its own, on one small mesh; and the command that asks them. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runKind } from '../../../apps/host/run-kind.ts';
import { openModelKind } from '../../../apps/launch/yaml/llm-agent-kind.ts';
import type { NodeAccess } from '../../../node/local/local-nodes.ts';
import { bin as command } from '../../../test/harness/command.ts';
import {
  type Manner,
  type ModelCall,
  type ModelServerInit,
  startModelServer,
} from '../../../test/harness/model-server.ts';
import { startMesh } from '../agents/mesh.ts';

export interface ModelTeamsInit extends ModelServerInit {
  /** Seconds without a word after which agents give up a call to a hanging model; others get ample time. */
  readonly silence: number;
  /** How the models of each team behave, by its trade. */
  readonly teams: Readonly<Record<string, Manner>>;
}

export interface ModelTeams {
  /** Ask the team of this trade. */
  ask(domain: string, told: AskTold): Promise<AskEnd>;
  stop(): Promise<void>;
}

export interface AskTold {
  /** Seconds. */
  readonly timeout: number;
  /** What is attached, by name. @default figures of two towns */
  readonly files?: Readonly<Record<string, string>>;
  /** Further flags of the command. */
  readonly flags?: readonly string[];
}

/** What came of `ampmesh ask`, and what it took. */
export interface AskEnd {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
  /** The answer as a page, and what `--json` prints; empty without a team. */
  readonly page: string;
  readonly summary: JobSummary | undefined;
  readonly durationMs: number;
  /** Calls to models, by the first word of the agent's skill. */
  readonly calls: ReadonlyMap<string, readonly ModelCall[]>;
  /** The problems that each agent reported. */
  readonly told: ReadonlyMap<string, readonly string[]>;
}

export interface JobSummary {
  readonly end: string;
  readonly answer: string;
  readonly contributions: readonly { readonly by: string; readonly content: string }[];
}

/** The instructions of the three agents. The third starts last and criticises the others. */
const roles = {
  writer: (domain: string) => ({
    can: `Writes requirements for ${domain}`,
    instructions: 'Short sentences.',
  }),
  designer: (domain: string) => ({
    can: `Designs ${domain} from their requirements`,
  }),
  guard: (domain: string) => ({
    can: `Checks the safety of ${domain}`,
    instructions: 'Insist on "fire exits".',
  }),
} as const;

export async function startModelTeams(init: ModelTeamsInit): Promise<ModelTeams> {
  const server = await startModelServer(init);
  const mesh = await startMesh({ nodes: 3, agents: [] });
  process.env.AMPMESH_HOME = join(mesh.folder, 'home');
  const nodes: readonly NodeAccess[] = mesh.nodes.map(({ agentUrl, token }, at) => ({
    agentUrl,
    httpUrl: agentUrl.replace('ws:', 'http:').replace('/amp/mesh', ''),
    token,
    name: `node-${at}`,
  }));
  const over = new AbortController();
  const running: Promise<unknown>[] = [];

  const told = new Map<string, string[]>();

  async function startAgent(at: number, name: string, role: object, manner: Manner): Promise<void> {
    const path = join(mesh.folder, `${name}.yaml`);
    const model = { url: server.url, name: manner, silence: manner === 'hanging' ? init.silence : 60 };
    // JSON is YAML.
    writeFileSync(path, JSON.stringify({ ...role, model }));
    const joined = Promise.withResolvers<void>();
    const run = runKind({
      kind: await openModelKind(path, (line) => warn(name, line)),
      nodes: [...nodes.slice(at), ...nodes.slice(0, at)],
      count: 1,
      signal: over.signal,
      note: () => joined.resolve(),
      warn,
    });
    running.push(run);
    await Promise.race([joined.promise, run]);
  }

  function warn(name: string, line: string): void {
    told.set(name, [...(told.get(name) ?? []), line]);
  }

  for (const [domain, manner] of Object.entries(init.teams)) {
    for (const [at, [role, tell]] of Object.entries(roles).entries()) {
      await startAgent(at, `${domain}-${role}`, tell(domain), manner);
    }
  }

  return {
    async ask(domain, { timeout, files = { 'costs.csv': 'place,cost\nBonn,4711\nUlm,1234\n' }, flags = [] }) {
      const folder = mkdtempSync(join(mesh.folder, `${domain}-`));
      const attached = Object.entries(files).map(([name, text]) => {
        writeFileSync(join(folder, name), text);
        return join(folder, name);
      });
      const out = join(folder, 'out');
      const startedAtMs = Date.now();
      const ended = await run(
        [
          'ask',
          `Write requirements for new ${domain}`,
          '--agent',
          Object.keys(roles)
            .map((role) => `${domain}-${role}`)
            .join(),
          '--attach',
          ...attached,
          '--out',
          out,
          '--timeout',
          String(timeout),
          ...flags,
        ],
        { AMPMESH_NODE: nodes[0]!.httpUrl, AMPMESH_TOKEN: nodes[0]!.token },
      );
      // Agents of other domains are not to pay for it: none of them may be among these.
      const asked = server.calls.filter((call) => call.prompt.text.includes(`for new ${domain}`));
      const summary = readIfThere(join(out, 'job.json'));
      return {
        ...ended,
        page: readIfThere(join(out, 'answer.md')),
        summary: summary === '' ? undefined : (JSON.parse(summary) as JobSummary),
        durationMs: Date.now() - startedAtMs,
        calls: Map.groupBy(
          asked,
          (call) => /^What you can do: (\w+)/.exec(call.prompt.system)?.[1] ?? 'plan',
        ),
        told,
      };
    },
    async stop() {
      over.abort();
      await Promise.all(running);
      await mesh.stop();
      await server.stop();
    },
  };
}

function run(
  args: readonly string[],
  variables: Readonly<Record<string, string>>,
): Promise<Pick<AskEnd, 'exitCode' | 'stdout' | 'stderr'>> {
  return new Promise((resolve) => {
    const env = { ...process.env, ...variables, NO_COLOR: '1' };
    execFile(process.execPath, [command, ...args], { env, maxBuffer: 2 ** 26 }, (error, stdout, stderr) => {
      resolve({
        exitCode: typeof error?.code === 'number' ? error.code : Number(error !== null),
        stdout,
        stderr,
      });
    });
  });
}

function readIfThere(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return '';
    throw error;
  }
}
