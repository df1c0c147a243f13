/** The flags of `ampmesh agent run` that turn a user's program into a mesh worker. */

import { Option } from 'commander';
import { fitMin } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { AgentWay } from '../../host/agent-kind.ts';
import { kindOfMember, type OutsideWorker } from './member-kind.ts';
import { followScript } from './script-version.ts';

interface MemberFlags {
  readonly can?: readonly string[];
  readonly acp?: string;
  readonly repo?: string;
  readonly trustRequester?: boolean;
  readonly a2a?: string;
  readonly a2aTokenFile?: string;
  readonly threshold?: string;
  readonly pure?: boolean;
  readonly readOnly?: boolean;
  readonly idempotent?: boolean;
  readonly sideEffects?: boolean;
  readonly vote?: boolean;
  readonly mesh?: boolean;
}

export const memberWay: AgentWay = {
  addFlags(run) {
    run
      .option(
        '--can <text>',
        'one sentence that says what the command or agent can do. Repeat the flag for several capabilities',
        (value, all: string[] = []) => [...all, value],
      )
      .option(
        '--acp <command>',
        'command that starts a coding agent; the agent must support the Agent Client Protocol',
      )
      .option(
        '--repo <folder>',
        'path of a git repository. The coding agent works in a copy of it (default: the current repository)',
      )
      .option(
        '--trust-requester',
        "let the requester of a task approve the coding agent's requests for permission. By default, only a person at the agent's own node can approve them",
      )
      .option('--a2a <url>', 'URL of an A2A agent or of its agent card')
      .option('--a2a-token-file <file>', 'file with the bearer token for the A2A agent')
      .option(
        '--threshold <share>',
        `minimum similarity between a request and the --can text, from 0 to 1. The agent bids only for requests that reach this value (default: ${fitMin})`,
      )
      .option(
        '--read-only',
        'declare that the program changes nothing. It then answers each question of `ampmesh ask` that fits, and not only those that name it with --agent',
      )
      .option(
        '--idempotent',
        'declare that a task may run twice. Without this flag or --read-only, a task that a restart interrupts fails with an unknown outcome',
      )
      .addOption(new Option('--side-effects').hideHelp().conflicts(['pure', 'readOnly']))
      .option(
        '--pure',
        "allow the program's results to be cached, which implies --read-only. Use this flag only if the program has no side effects and always gives the same result for the same task",
      )
      .option(
        '--vote',
        "allow the command or A2A agent to vote. It runs once for each vote, and must answer with one of that vote's options",
      )
      .option(
        '--mesh',
        'let the command call the mesh through an HTTP API at $AMPMESH_MESH_URL. The command can then ask questions and use the knowledge graph, traces and queues',
      )
      .addHelpText(
        'after',
        `
Existing programs as agents (docs/agents.md):
  ampmesh agent run --can "Counts the words of a text" --read-only -- ./count.sh     task on stdin as JSON, result on stdout
  ampmesh agent run --acp "my-coding-agent --acp" --can "Changes code in this repository"
  ampmesh agent run --a2a http://127.0.0.1:9000`,
      );
  },
  async open(given, command) {
    const flags: MemberFlags = given;
    const wayCount = [flags.acp, flags.a2a, command[0]].filter((choice) => choice !== undefined).length;
    // `agent run -- FILE` names a file, as it always did.
    const isFile = wayCount === 1 && command.length === 1 && /\.(ya?ml|[cm]?[jt]s)$/i.test(command[0]!);
    if (flags.can === undefined && (wayCount === 0 || isFile)) return undefined;
    if (wayCount !== 1) {
      throw new AmpError('AMP-1502', 'Give one of: -- COMMAND, --acp "COMMAND", --a2a URL.');
    }
    if (flags.pure === true && flags.acp !== undefined) {
      throw new AmpError('AMP-1502', 'A coding agent is not --pure: its patch depends on the repository.');
    }
    if (flags.vote === true && flags.acp !== undefined) {
      throw new AmpError('AMP-1502', 'A coding agent cannot --vote: it answers with a patch.');
    }
    if (flags.mesh === true && command.length === 0) {
      throw new AmpError('AMP-1502', '--mesh is for a command. Connect other agents to the MCP server.');
    }
    const threshold = Number(flags.threshold ?? fitMin);
    const isInRange = threshold >= 0 && threshold <= 1;
    if (!isInRange) {
      throw new AmpError('AMP-1502', `--threshold is a number from 0 to 1, not "${flags.threshold}".`);
    }
    if (flags.can?.some((text) => text.trim() === '') ?? flags.a2a === undefined) {
      throw new AmpError('AMP-1502', 'Describe what the agent can do: --can "Counts the words of a text".');
    }
    const worker = await openWorker(flags, command);
    const kind = kindOfMember(worker, flags.can ?? worker.can ?? [], {
      threshold,
      isPure: flags.pure,
      // A coding agent works in a copy, and returns a patch.
      isReadOnly: flags.readOnly ?? (flags.acp !== undefined && flags.sideEffects !== true),
      isIdempotent: flags.idempotent,
      isVoter: flags.vote,
    });
    return command.length === 0 ? kind : followScript(kind, command);
  },
};

async function openWorker(flags: MemberFlags, command: readonly string[]): Promise<OutsideWorker> {
  if (flags.acp !== undefined) {
    return (await import('./acp-worker.ts')).openAcpWorker(
      flags.acp,
      flags.repo ?? '.',
      flags.trustRequester,
    );
  }
  if (flags.a2a !== undefined) {
    return (await import('./a2a-worker.ts')).openA2aWorker(flags.a2a, flags.a2aTokenFile);
  }
  return (await import('./command-worker.ts')).openCommandWorker(command, flags.mesh);
}
