/** Follows a tutorial as its reader does: it saves the files, and types the commands into one shell. */
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { bin } from '../../harness/command.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { readGuide } from '../guides.ts';

export const root = join(import.meta.dirname, '../../..');
const endMark = 'END OF STEP';

export interface TutorialStep {
  readonly commands: string;
  /** The output that the page shows. */
  readonly shown: string;
}

export function readTutorial(guide: string): readonly TutorialStep[] {
  const blocks = [...readGuide(guide).matchAll(/^```(\w+)\n(.*?)^```$/gms)];
  return blocks.flatMap(([, language, text = ''], at) => {
    if (language === 'text') return [];
    if (language !== 'sh') return { commands: `cat > ${/\S+$/m.exec(text)} <<'EOF'\n${text}EOF`, shown: '' };
    return { commands: text, shown: blocks[at + 1]?.[1] === 'text' ? blocks[at + 1]![2]! : '' };
  });
}

/** What may differ between two runs of the farm: times, scores, reputations and the port of the web UI. */
export const timesAndScores =
  /\d+\.\d+ s\b|(?<= seconds ).*|(?<=(score|score left|reputation|against),? )0\.\d+|(?<=127\.0\.0\.1:)\d+/g;

/** The shown lines that the output lacks. `…` stands for any text. @param varying what may differ between runs */
export function listAbsentLines(shown: string, output: string, varying: RegExp): readonly string[] {
  const normalize = (line: string) =>
    line
      // A busy computer may delay an award.
      .replace(/; the part waited [\d.]+ s/, '')
      .replaceAll(varying, 'N')
      .replaceAll(/[\s─]+/g, ' ')
      .trim();
  const lines = output.split('\n').map(normalize);
  return shown.split('\n').filter((line) => {
    const literal = normalize(line).replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
    const pattern = new RegExp(`^${literal.replaceAll('…', '.*')}$`);
    return literal !== '' && !lines.some((line) => pattern.test(line));
  });
}

export function openShell() {
  const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'tutorial-')));
  const programs = {
    // The build for tests lacks the unbundled client, which simulated agents need.
    ampmesh: `case "$1" in sim) exec node ${root}/cli/ampmesh.js "$@";; esac\nexec node ${bin} "$@"`,
    // Stands for `npm install` without a registry, and for `npm root --global`.
    npm: `mkdir -p node_modules; ln -sfn ${root} node_modules/ampmesh; ln -sfn ${root}/node_modules/zod node_modules/zod; echo $PWD/node_modules`,
  };
  for (const [name, script] of Object.entries(programs)) {
    chmodSync(machine.write(`bin/${name}`, `#!/bin/sh\n${script}\n`), 0o755);
  }
  machine.env.PATH = `${machine.home}/bin:${dirname(process.execPath)}:${machine.env.PATH}`;

  const shell = machine.spawnProgram(['bash', '-e'], { detached: true, stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(shell, 'exit');
  const lines = createInterface({ input: shell.stdout! })[Symbol.asyncIterator]();
  // The shell leads a process group, which holds the tutorial's background jobs.
  shell.stdin!.write(`trap 'kill -KILL -- -$$' EXIT\n`);

  return {
    machine,
    /** Returns the output, and throws if a command fails. */
    async type(commands: string): Promise<string> {
      shell.stdin!.write(`{\n${commands}\n} < /dev/null 2>&1\necho; echo ${endMark}\n`);
      let output = '';
      for (let line = await lines.next(); line.value !== endMark; line = await lines.next()) {
        if (line.done) throw new Error(`These commands failed:\n${commands}\n${output}`);
        output += `${line.value}\n`;
      }
      return output;
    },
    async close(): Promise<void> {
      if (shell.exitCode === null && shell.signalCode === null) process.kill(-shell.pid!, 'SIGKILL');
      await exited;
      rmSync(machine.home, { recursive: true, force: true, maxRetries: 3 });
    },
  };
}
