/** The process that runs TypeScript, YAML and command agents for a launcher. A new version gets a new process. */
import { createInterface } from 'node:readline';
import { eventMark } from './host-protocol.ts';
import { openHost } from './open-host.ts';

const { stdout: output } = process;
output.on('error', () => undefined);

const host = await openHost(
  process.argv[2] === 'yaml' ? 'yaml' : 'typescript',
  (event) =>
    new Promise((resolve) => output.write(`${eventMark}${JSON.stringify(event)}\n`, () => resolve())),
);

const commands = createInterface({ input: process.stdin });
commands.on('line', (line) => host.obey(JSON.parse(line)));
commands.on('close', host.onOrphaned);
