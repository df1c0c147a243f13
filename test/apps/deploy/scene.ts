/** What the tests of deployments share: a project's sources, a caller, and the status. */
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { Survey } from '../../../apps/deploy/survey.ts';
import type { ServiceMachine } from '../../harness/service-machine.ts';

export interface Tally {
  readonly answers: Readonly<Record<string, number>>;
  readonly failures: readonly string[];
  readonly seconds: number;
}

/** An agent with the skill `greet`, whose handler has this body. It imports `shout` from a package. */
export const writeGreeter = (body: string, imports = "import { shout } from 'shout';") => `
import { defineAgent, defineSkill } from 'ampmesh/client';
${imports}

const greet = defineSkill({ name: 'greet', description: 'Names its version', readOnly: true });
export const greeter = defineAgent({
  name: 'greeter',
  skills: [greet.handle(async () => { await new Promise((done) => setTimeout(done, 50)); ${body} })],
  onStart: (self) => self.log('started with ' + process.env.API_KEY + ' and ' + process.env.OWNERS_KEY),
});
`;

export function startCaller(machine: ServiceMachine, rate: number, ...skills: readonly string[]) {
  const program = fileURLToPath(new URL('caller.ts', import.meta.url));
  const child = machine.spawnProgram([process.execPath, program, String(rate), ...skills], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const lines = createInterface({ input: child.stdout! })[Symbol.asyncIterator]();
  return {
    /** Waits for the open calls, and returns what has happened since the last reading. */
    async read(): Promise<Tally> {
      child.stdin!.write('\n');
      return JSON.parse((await lines.next()).value!);
    },
    stop: () => void child.kill('SIGKILL'),
  };
}

export async function survey(machine: ServiceMachine): Promise<Survey> {
  return JSON.parse((await machine.try('deploy', 'status', '--json')).out);
}

/** This machine's own replicas, as `name version state`. It needs no keeper. */
export async function listOwnReplicas(machine: ServiceMachine): Promise<string[]> {
  const { service } = await machine.status();
  return (service?.parts ?? []).flatMap(({ replicas = [] }) =>
    replicas.map((replica) => `${replica.name} ${replica.version} ${replica.state}`),
  );
}
