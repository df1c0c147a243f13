/** `ampmesh graph links`: the graph between names and the shared documents that mention them. */
import type { Command } from 'commander';
import { findLinks } from '../../apps/documents/client/index.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { asAgent } from '../connect/as-agent.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { readWhole } from '../jobs/as-person.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';

interface LinksFlags extends NodeChoice {
  readonly owner?: string;
  readonly limit: string;
  readonly asMe?: boolean;
}

export function addGraphLinks(graph: Command): void {
  addNodeFlags(graph.command('links [name]'))
    .summary(
      'list the shared documents that mention a name, and the other names in them. Without a name, list the names that link the most documents',
    )
    .option('--owner <names>', 'ask only these owners. Give their names or DIDs, separated by commas')
    .option('--limit <count>', 'number of names from each owner, at most 50', '20')
    .option('--as-me', 'also ask owners that share their documents privately with you')
    .action(showLinks);
}

async function showLinks(text: string | undefined, flags: LinksFlags): Promise<void> {
  const init = {
    limit: readWhole('--limit', flags.limit),
    owners: flags.owner?.split(',').map((name) => name.trim()),
  };
  await asAgent(flags, flags.asMe === true ? await openPersonKey() : undefined, async (agent) => {
    const result = await findLinks(agent, text, init);
    const rows = result.graphs.flatMap(({ name: owner, links }) =>
      links.map(({ name, files, fileCount }) => {
        const more = fileCount > files.length ? [`and ${fileCount - files.length} more`] : [];
        return [name, owner, [...files.map(({ file }) => file), ...more].join(', ')].map((cell) =>
          printableLine(cell, 2_000),
        );
      }),
    );
    if (rows.length === 0) process.exitCode = exitCodes.failure;
    if (flags.json === true) return print(json(result));
    print(rows.length === 0 ? 'none' : table(['name', 'owner', 'files'], rows));
    for (const { name, reason } of result.unanswered) {
      note(printableLine(`${name} is left out: ${reason}.`, 300));
    }
  });
}
