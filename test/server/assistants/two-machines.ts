/** An office machine and Dana's laptop, each with a clone of one repository. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

export const projectOf = ({ home }: ServiceMachine) => join(home, 'shop');

export const pitfall = {
  error: 'AssertionError: invoice due date 2026-03-09 differs from ledger date 2026-03-10',
  lesson: {
    problem: 'The invoice test fails with AssertionError: invoice due date differs from ledger date',
    fix: 'The fixtures assume UTC. Set TZ=UTC in the runner.',
    files: ['runner.conf:2'],
  },
};

export function createMachines(folder: string) {
  const office = new ServiceMachine(join(folder, 'office'));
  const laptop = new ServiceMachine(join(folder, 'laptop'));

  async function start(): Promise<void> {
    await office.run('up', '--name', 'office', ...(await ownPortFlags()));
    const invitation = await office.run('invite', '--person', 'dana');
    await laptop.run('up', invitation.trim(), '--name', 'laptop', ...(await ownPortFlags()));

    const git = (...words: string[]) =>
      execFileSync('git', words, { cwd: projectOf(office), env: office.env, stdio: 'ignore' });
    office.write('shop/runner.conf', 'workers = 2\nzone = local\n');
    office.write('shop/check.sh', `echo '${pitfall.error}'\nexit 1\n`);
    git('init', '-b', 'main');
    git('add', '.');
    git('-c', 'user.name=Olga', '-c', 'user.email=olga@example.com', 'commit', '-m', 'Start');
    git('clone', '.', projectOf(laptop));
  }

  return { office, laptop, start };
}
