/** `ampmesh open`: prints a link to the node's web UI. */
import type { Command } from 'commander';
import { findNodes } from '../connect/find-nodes.ts';
import { callAsOperator, type OperatorFlags, withOperatorFlags } from '../connect/operator-calls.ts';
import { json, note, print } from '../terminal/screen.ts';

export function addOpenCommand(program: Command): void {
  withOperatorFlags(program.command('open'))
    .summary("print a sign-in link for the node's web UI")
    .option('--as <name>', 'your name in the mesh (default: the name of your access token, or else "person")')
    .addHelpText(
      'before',
      `Examples:
  ampmesh open --as ada
  ampmesh open --node http://10.0.0.5:7700 --token TOKEN     with the permissions of that token
`,
    )
    .action(async (flags: OperatorFlags & { readonly as?: string }) => {
      const { httpUrl, name } = findNodes(flags, 'operator')[0]!;
      const { code, expiresAt } = await callAsOperator<{ code: string; expiresAt: number }>(
        flags,
        'POST /page/links',
        { name: flags.as },
      );
      const url = `${httpUrl}/#code=${code}`;
      if (flags.json === true) return print(json({ url, expiresAt }));
      print(url);
      note(
        `The web UI of ${name}. The link works once, within 15 minutes; the browser then stays signed in for 30 days.`,
        ...(flags.token === undefined &&
        flags.tokenFile === undefined &&
        !process.env.AMPMESH_TOKEN &&
        !process.env.AMPMESH_TOKEN_FILE
          ? [
              'The link signs you in as the operator, who sees every job on this node. For a colleague, pass --token with the token that "ampmesh people add NAME" prints.',
            ]
          : []),
      );
    });
}
