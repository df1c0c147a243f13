/** `ampmesh conformance -- COMMAND`: tests an agent in any language against the rules of `docs/reference/protocol.md`. */
import type { Command } from 'commander';
import { AmpError } from '../../protocol/errors.ts';
import { parseDurationMs } from '../../protocol/formatting/duration.ts';
import { rules } from '../../testing/conformance/rules.ts';
import type { ConformanceReport } from '../../testing/conformance/run-conformance.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, json, note, print } from '../terminal/screen.ts';

interface Flags {
  readonly request?: string;
  readonly plain?: boolean;
  readonly skill?: string;
  readonly input?: string;
  readonly stream?: boolean;
  readonly team?: boolean;
  readonly timeout: string;
  readonly trace?: boolean;
  readonly json?: boolean;
}

const timeoutMsMax = 3_600_000;

export function addConformanceCommand(program: Command): void {
  program
    .command('conformance')
    .argument('<command...>', 'the command that starts your agent, after "--"')
    .summary('test your own agent against the protocol, and name the rule that it breaks')
    .addHelpText(
      'before',
      `Examples:
  ampmesh conformance -- go run ./member              a team member
  ampmesh conformance --plain -- python3 worker.py    a worker that only takes tasks
  ampmesh conformance --skill count --input '{"text":"a b"}' -- ./counter
  ampmesh conformance -- ./survey rover 0.6           a thin agent: a bid, a ballot, thinking and cancellation
The agent gets the address of a private node in AMPMESH_NODE, and its token in AMPMESH_TOKEN.
The exit code is 99 if the agent breaks a rule. The rules are in docs/reference/protocol.md.
`,
    )
    .option(
      '--request <text>',
      'a request that the agent offers to work on (default: the text of its first capability)',
    )
    .option('--plain', 'test a plain worker, which does not join the space of a team')
    .option('--skill <name>', 'test a typed skill, and no job')
    .option('--input <json>', 'an input that the skill accepts')
    .option('--stream', 'the skill is a stream')
    .option('--team', 'with --skill: also test a bid and a ballot, as for a thin agent')
    .option('--timeout <time>', 'how long to wait for each expected message', '30s')
    .option('--trace', 'print every frame between the agent and its node on stderr')
    .option('--json', 'print the result as JSON')
    .action(testAgent);
}

async function testAgent(command: readonly string[], flags: Flags): Promise<void> {
  const timeoutMs = parseDurationMs(flags.timeout, 's') ?? 0;
  if (timeoutMs < 1_000 || timeoutMs > timeoutMsMax) {
    throw new AmpError('AMP-1502', `--timeout must be a time from 1s to 1h, not "${flags.timeout}".`);
  }
  const skill = await readSkill(flags);
  const { runConformance } = await import('../../testing/conformance/run-conformance.ts');
  const interrupt = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interrupt.abort());
  try {
    const report = await runConformance({
      command,
      timeoutMs,
      skill,
      request: flags.request,
      isPlain: flags.plain === true,
      isInTeam: flags.team === true,
      signal: interrupt.signal,
      onPass: (id) => flags.json === true || print(`ok    ${id}  ${rules[id].text}`),
      onFrame: (from, frame) =>
        flags.trace === true && note(`${from === 'agent' ? '→' : '←'} ${JSON.stringify(frame)}`),
    });
    print(flags.json === true ? json(report) : block(describeEnd(report)));
    if (!report.ok) process.exitCode = exitCodes.threshold;
  } catch (error) {
    if (!interrupt.signal.aborted) throw error;
    process.exitCode = exitCodes.interrupted;
  }
}

async function readSkill({ skill: name, input, stream, team, plain }: Flags) {
  const hasNoSkillFlags = (name ?? input ?? stream ?? team) === undefined;
  if (hasNoSkillFlags) return undefined;
  if (name === undefined || input === undefined || plain) {
    throw new AmpError('AMP-1502', 'To test a typed skill, give --skill and --input, and omit --plain.');
  }
  const { parseFrame } = await import('../../client/calls/index.ts');
  try {
    return { name, input: parseFrame(input), isStream: stream === true };
  } catch (cause) {
    throw new AmpError('AMP-1502', `--input must be JSON, such as '{"text":"a b"}' or '"a b"'.`, {}, cause);
  }
}

function describeEnd({ role, passed, broken, untested, output }: ConformanceReport): string {
  if (broken === undefined && untested.length > 0) {
    return `\nThe agent passes ${passed.length} rules for the role "${role}". It gave no cause to test ${untested.join(', ')}.`;
  }
  if (broken === undefined) return `\nThe agent passes all ${passed.length} rules for the role "${role}".`;
  return [
    `FAIL  ${broken.rule}  ${broken.text}`,
    `          ${broken.detail}`,
    ...(output.trim() === '' ? [] : ['', 'The agent’s last output:', output.trimEnd()]),
    '',
    `The agent breaks rule ${broken.rule} of docs/reference/protocol.md. --trace shows all frames.`,
    ...(untested.length === 0 ? [] : [`Not tested: ${untested.join(', ')}.`]),
  ].join('\n');
}
