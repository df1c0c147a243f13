/** Queries a space's knowledge graph, for the commands `graph`, `traces` and `why`. */

import { hash } from 'node:crypto';
import { type Command, Option } from 'commander';
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { ownGraphOf, parseEnvironment } from '../../protocol/identity/environment.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { note } from '../terminal/screen.ts';

export interface MemoryFlags extends NodeChoice {
  readonly space: string;
}

export interface SpaceAnswer {
  readonly items: readonly Record<string, unknown>[];
  readonly explain: Readonly<Record<string, unknown>>;
}

export function addMemoryFlags(command: Command): Command {
  return addNodeFlags(
    command
      .option(
        '--space <id>',
        'id of the space to use. A space is a group of agents with its own knowledge graph. All agents belong to the space "commons"',
        'commons',
      )
      .addOption(createEnvironmentOption())
      .hook('preAction', chooseEnvironment),
  );
}

export async function askSpace(
  flags: MemoryFlags,
  what: string,
  more: { readonly filter?: object; readonly text?: string; readonly limit?: number } = {},
  cutNotice: string | false = 'The result was cut at a limit, so more may exist.',
): Promise<SpaceAnswer> {
  const node: NodeAccess = findNodes(flags, 'operator')[0]!;
  const filter = { space: flags.space, ...more.filter };
  const answer = await readView<SpaceAnswer>(node, '/memory', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ what, ...more, filter }),
  });
  noteLag(answer.explain, cutNotice);
  return answer;
}

/** Tells the user why an answer may be incomplete. */
export function noteLag(explain: SpaceAnswer['explain'], cutNotice: string | false): void {
  const { missingFrames, missingTexts, pendingEmbeddings, isCut } = explain;
  if (isCut === true && cutNotice !== false) note(cutNotice);
  if (missingTexts !== undefined) {
    note(`This node still lacks the texts of ${countOf(Number(missingTexts), 'claim')}.`);
  }
  if (pendingEmbeddings !== undefined) {
    note(
      `Up to ${countOf(Number(pendingEmbeddings), 'claim')} can be found only by words until the node has embedded them.`,
    );
  }
  if (missingFrames !== undefined) {
    note(
      `This node is still catching up: it lacks ${countOf(Number(missingFrames), 'edit')}, so the result may be incomplete.`,
    );
  }
}

export function createEnvironmentOption(): Option {
  return new Option(
    '--environment <name>',
    'use the own graph of this environment instead of the commons (default: AMPMESH_ENVIRONMENT, unless AMPMESH_GRAPH is "common")',
  );
}

/** Returns the environment whose own graph a command uses, or an empty text for the commons. */
export function readGraphEnvironment({ environment }: { readonly environment?: string }): string {
  const { AMPMESH_GRAPH: graph, AMPMESH_ENVIRONMENT: inherited } = process.env;
  return parseEnvironment(environment ?? (graph === 'common' ? undefined : inherited));
}

function chooseEnvironment(command: Command): void {
  const environment = readGraphEnvironment(command.opts());
  if (environment !== '' && command.opts().space === 'commons') {
    command.setOptionValue(
      'space',
      ownGraphOf(environment, (bytes) => hash('sha256', bytes, 'buffer')),
    );
  }
}

/** Shortens an entity id to its distinguishing end. `--json` has the full id. */
export function shortEntity(id: unknown): string {
  const [author = '', ...rest] = String(id).split('/');
  return `${author.slice(-6)}/${rest.join('/').slice(-13)}`;
}
