/** The five launchers behind one interface, on a machine whose service runs. */
import { once } from 'node:events';
import { globSync, readdirSync } from 'node:fs';
import { join, parse } from 'node:path';
import type { SkillReport } from '../../../protocol/work/work-report.ts';
import type { ServiceMachine } from '../../harness/service-machine.ts';
import { survey } from '../deploy/scene.ts';

export interface Launched {
  /** What the launcher has printed. */
  output(): string;
  stop(): Promise<unknown>;
}

export interface Launcher {
  readonly kinds: readonly ('llm' | 'command' | 'code')[];
  readonly restarts: boolean;
  /** Runs all files of a folder in the machine's home. */
  start(machine: ServiceMachine, folder: string): Promise<Launched>;
  /** For a launcher that deletes old records: the home folder that a folder's agents will have. */
  findHome?(machine: ServiceMachine, folder: string): string;
  /** For a launcher that has a status. */
  readWork?(machine: ServiceMachine): Promise<readonly SkillReport[]>;
}

const listFiles = ({ home }: ServiceMachine, folder: string) =>
  readdirSync(join(home, folder)).map((name) => join(folder, name));

async function runInTerminal(machine: ServiceMachine, ...words: string[]): Promise<Launched> {
  const child = machine.spawn(words, { env: { ...machine.env, AMPMESH_SECRETS: 'API_KEY' } });
  const ended = once(child, 'exit');
  let output = '';
  for (const stream of [child.stdout!, child.stderr!]) {
    stream.on('data', (text) => {
      output += text;
    });
  }

  return {
    output: () => output,
    stop() {
      if (!child.killed) child.kill('SIGTERM');
      return ended;
    },
  };
}

export const launchers = {
  run: {
    kinds: ['llm'],
    restarts: false,
    start: (machine, folder) => runInTerminal(machine, 'agent', 'run', ...listFiles(machine, folder)),
  },
  dev: {
    kinds: ['code'],
    restarts: false,
    start: (machine, folder) => runInTerminal(machine, 'agent', 'dev', folder),
  },
  serve: {
    kinds: ['llm', 'command'],
    restarts: true,
    start: (machine, folder) => runInTerminal(machine, 'agent', 'serve', folder),
  },
  add: {
    kinds: ['llm', 'code'],
    restarts: true,
    async start(machine, folder) {
      const files = listFiles(machine, folder);
      let output = '';
      for (const file of files) output += (await machine.try('add', file, '--env', 'API_KEY')).said;

      return {
        output: () => output,
        async stop() {
          for (const file of files.splice(0).reverse()) await machine.try('remove', parse(file).name);
        },
      };
    },
    findHome: () => '.ampmesh',
    readWork: async (machine) => (await machine.status()).service!.parts.flatMap(({ skills = [] }) => skills),
  },
  deploy: {
    kinds: ['llm', 'command', 'code'],
    restarts: true,
    async start(machine, folder) {
      const { said } = await machine.try('deploy', folder, '--env', 'API_KEY');
      return { output: () => said, stop: () => machine.try('deploy', 'remove', folder) };
    },
    findHome: ({ home }, folder) =>
      join(globSync('.ampmesh/deployers/*', { cwd: home })[0]!, 'replicas', folder, 'v1-0'),
    async readWork(machine) {
      const { deployments } = await survey(machine);
      return deployments.flatMap(({ replicas }) => replicas.flatMap(({ skills = [] }) => skills));
    },
  },
} satisfies Record<string, Launcher>;
