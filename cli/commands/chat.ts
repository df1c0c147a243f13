/** `ampmesh chat`: the web UI's conversations, in the terminal. */
import type { Command } from 'commander';
import { parseVote } from '../../protocol/job/ask-options.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { type OperatorFlags, withOperatorFlags } from '../connect/operator-calls.ts';

interface ChatFlags extends OperatorFlags {
  readonly continue?: boolean;
  readonly folders?: string;
  readonly vote?: string;
}

export function addChatCommand(program: Command): void {
  withOperatorFlags(program.command('chat'))
    .summary('hold a conversation with the mesh, as in the web UI')
    .option('--continue', 'continue your latest conversation')
    .option('--folders <names>', 'use only these shared folders. Give their names, separated by commas')
    .option('--vote <count>', 'number of LLM agents that answer each question independently, and then vote')
    .addHelpText(
      'before',
      `Examples:
  ampmesh chat                 type /help for the commands; Ctrl-C stops an answer, Ctrl-D exits
  ampmesh chat --continue

The web UI shows the same conversations after "ampmesh open" with the same token.
`,
    )
    .action(async (flags: ChatFlags) => {
      const { runChat } = await import('../ask/run-chat.ts');
      const first = [
        ...(flags.continue ? ['/open 1'] : []),
        ...(flags.folders ? [`/folders ${flags.folders}`] : []),
        ...(flags.vote === undefined ? [] : [`/vote ${parseVote(flags.vote)}`]),
      ];
      await runChat(findNodes(flags, 'operator')[0]!, { first, choice: flags, isJson: flags.json === true });
    });
}
