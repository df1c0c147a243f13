/** A realistic team on loopback, set up with the commands of docs/set-up-a-team.md. Share one among a file's tests. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ModelServer, type ModelServerInit, startModelServer } from './model-server.ts';
import { citeAll, ownPortFlags, ServiceMachine } from './service-machine.ts';

export interface Person {
  readonly name: string;
  readonly token: string;
  readonly machine: ServiceMachine;
  /** Runs `ampmesh` on the person's machine, with the person's token. */
  readonly try: ServiceMachine['try'];
  readonly run: ServiceMachine['run'];
  readonly untilOutput: ServiceMachine['untilOutput'];
}

export interface Team {
  /** The operator node. It shares the open folder `handbook` and the private folder `payroll`, and has deployed `tools`. */
  readonly office: ServiceMachine;
  /** Shares the model `citing`, which may read `payroll`, and runs the deployed agent `counter-0`. */
  readonly gpu: ServiceMachine;
  readonly laptop: ServiceMachine;
  /** Olga, at `office`. Only she is in the audience of `payroll`. */
  readonly owner: Person;
  /** Dana, at `laptop`. */
  readonly colleague: Person;
  /** Acme, who has no node, connects to `office` and may read only `handbook`. */
  readonly guest: Person;
  /** Its `calls` record every prompt. */
  readonly llm: ModelServer;
  stop(): Promise<void>;
}

/** What the two folders contain, and a question that finds it. */
export const teamFacts = {
  handbook: { question: 'How many days of leave do employees get?', text: 'Employees get 28 days of leave' },
  payroll: { question: 'What does Ida earn?', text: 'Ida earns 91000 euros' },
} as const;

/** Resolves when the folders, the model and the agent serve. `scripts` adds shared models, or replaces `citing`. */
export async function startTeam(
  init: Pick<ModelServerInit, 'scripts'> & { readonly command?: string } = {},
): Promise<Team> {
  const scripts = { citing: citeAll, ...init.scripts };
  const llm = await startModelServer({ scripts });

  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-team-'));
  const office = new ServiceMachine(join(folder, 'office'));
  const gpu = new ServiceMachine(join(folder, 'gpu'));
  const laptop = new ServiceMachine(join(folder, 'laptop'));
  const outside = new ServiceMachine(join(folder, 'outside'));
  for (const machine of [office, gpu, laptop, outside]) machine.command = init.command ?? machine.command;

  async function stop(): Promise<void> {
    await Promise.all([office, gpu, laptop].map((machine) => machine.try('down')));
    await llm.stop();
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }

  try {
    await office.run('up', '--name', 'office', ...(await ownPortFlags()));
    await enter(gpu, 'gpu', await office.run('invite', '--trusted', 'gpu'));
    await enter(laptop, 'laptop', await office.run('invite', '--person', 'dana'));
    const owner = createPerson('olga', office, await office.run('people', 'add', 'olga'));
    const colleague = createPerson('dana', laptop, await office.run('people', 'add', 'dana'));

    await gpu.run('add', llm.url, '--only', Object.keys(scripts).join(','));
    await shareFolders(office);
    await deployCounter(office, gpu);

    await office.untilOutput(/citing/, 'models');
    await owner.untilOutput(new RegExp(teamFacts.payroll.text), 'search', teamFacts.payroll.question);
    await colleague.untilOutput(new RegExp(teamFacts.handbook.text), 'search', teamFacts.handbook.question);

    outside.env.AMPMESH_NODE = (await office.status()).service!.node.httpUrl;
    const guestToken = await office.run(
      'token',
      'create',
      '--name',
      'acme',
      '--folders',
      'handbook',
      '--until',
      '1d',
    );
    const guest = createPerson('acme', outside, guestToken);

    return { office, gpu, laptop, owner, colleague, guest, llm, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function enter(machine: ServiceMachine, name: string, invitation: string): Promise<void> {
  await machine.run('up', invitation.trim(), '--name', name, ...(await ownPortFlags()));
}

function createPerson(name: string, machine: ServiceMachine, token: string): Person {
  const shell = new ServiceMachine(machine.home);
  shell.command = machine.command;
  Object.assign(shell.env, machine.env, { AMPMESH_TOKEN_FILE: machine.write(`${name}.token`, token) });

  return {
    name,
    token: token.trim(),
    machine,
    try: shell.try.bind(shell),
    run: shell.run.bind(shell),
    untilOutput: shell.untilOutput.bind(shell),
  };
}

async function shareFolders(office: ServiceMachine): Promise<void> {
  office.write('handbook/leave.md', `${teamFacts.handbook.text}.\n`);
  await office.run('add', 'handbook', '--open');

  office.write('payroll/ida.md', `${teamFacts.payroll.text}.\n`);
  await office.run('add', 'payroll', '--with', 'olga', '--readers', 'gpu');
}

async function deployCounter(office: ServiceMachine, host: ServiceMachine): Promise<void> {
  const link = await office.run('deploy', 'invite');
  await host.run('deploy', 'allow', link.trim());

  const run = [process.execPath, '-p', "JSON.parse(fs.readFileSync(0)).text.split(' ').length"];
  office.write('tools/counter.yaml', `can: Counts the words of a text\nrun: ${JSON.stringify(run)}\n`);
  await office.run('deploy', 'tools', '--trial', '1s');
}
