/** `ampmesh graph claim|support|dispute|retract|settle|news`: writes to a knowledge graph under the user's own key. */

import type { Command } from 'commander';
import {
  type Agent,
  type Known,
  type Opinion,
  openAwareness,
  openMemory,
  runBeliefRounds,
} from '../../client.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { parseDurationMs } from '../../protocol/formatting/duration.ts';
import { asAgent, findNamed } from '../connect/as-agent.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';
import { addMemoryFlags, type MemoryFlags, shortEntity } from './memory-access.ts';

interface Flags extends MemoryFlags {
  readonly evidence?: readonly string[];
  readonly expires?: string;
  readonly among?: readonly string[];
}

export function addGraphWriting(graph: Command): void {
  const add = (
    usage: string,
    summary: string,
    act: (agent: Agent, flags: Flags, said: string) => Promise<void>,
  ): Command => {
    const command = addMemoryFlags(graph.command(usage).summary(summary));
    return command.action(async () =>
      asAgent(command.opts(), await openPersonKey(), (agent) =>
        act(agent, command.opts(), command.args[0] ?? ''),
      ),
    );
  };
  add('claim <text>', 'add a statement (a claim) that later jobs can use', async (agent, flags, text) => {
    if (text.trim() === '') {
      throw new AmpError('AMP-1502', 'Give the text of the claim: ampmesh graph claim "The shop opens at 9"');
    }

    const lifeMs = readLifeMs(flags.expires);
    const claim = {
      type: 'fact',
      text,
      ...(lifeMs !== undefined && { expiresAt: Date.now() + lifeMs }),
    } as const;
    await showStanding(agent, flags, await openMemory(agent, flags.space).claim(claim));
  }).option('--expires <time>', 'erase the claim on every node after this time, such as "12h" or "30d"');
  for (const stance of ['support', 'dispute'] as const) {
    add(`${stance} <entity>`, `${stance} a claim`, async (agent, flags, said) => {
      const { id } = await findEntity(agent, flags, said);
      await openMemory(agent, flags.space).attest(id, { stance, evidence: flags.evidence ?? [] });
      await showStanding(agent, flags, id);
    }).option('--evidence <source...>', 'sources that show why the claim is true or false');
  }
  add(
    'retract <entity>',
    'withdraw a claim or a relation that you made. A claim stays readable, unless you erase it. Cached answers that relied on the claim become invalid',
    async (agent, flags, said) => {
      if (/^did:[^/]+\/r\//.test(said)) {
        await openMemory(agent, flags.space).retract(said);
        return print(flags.json === true ? json({ id: said, status: 'retracted' }) : said);
      }

      const { id } = await findEntity(agent, flags, said);
      await openMemory(agent, flags.space).retract(id);
      await showStanding(agent, flags, id);
    },
  );
  add(
    'settle <entity>',
    'let agents discuss a claim in several rounds, and estimate the probability that it is true',
    settle,
  ).option('--among <name...>', 'ask these agents (default: up to five agents whose skills match the claim)');
  add(
    'news',
    'show how other agents have responded to your claims in the knowledge graph',
    async (agent, flags) => {
      const lines = await openAwareness(agent, flags.space).news();
      if (flags.json === true) print(json(lines));
      else print(...(lines.length === 0 ? ['none'] : lines));
    },
  );
}

/** Reads the flag `--expires`. */
export function readLifeMs(expires: string | undefined): number | undefined {
  const lifeMs = expires === undefined ? undefined : (parseDurationMs(expires) ?? 0);
  if (lifeMs !== undefined && lifeMs < 1_000) {
    throw new AmpError(
      'AMP-1502',
      `--expires takes a time of at least 1s, like 12h or 30d, not "${expires}".`,
    );
  }
  return lifeMs;
}

/** Finds an entity by its full id or by the shortened id that tables show. */
export async function findEntity(agent: Agent, { space }: MemoryFlags, said: string): Promise<Known> {
  const memory = openMemory(agent, space);
  const isFull = said.startsWith('did:');

  for (let page = await memory.query(isFull ? { ids: [said] } : { limit: 1_000 }); ;) {
    const found = page.find(({ id }) => id === said || shortEntity(id) === said);
    if (found !== undefined) return found;
    if (page.isCut !== true) break;

    // The rest of another author's claims is skipped: "0" sorts right after "/".
    const last = page.at(-1)!;
    const isAuthor = last.author.endsWith(said.split('/')[0]!);
    page = await memory.query({ after: isAuthor ? last.id : `${last.author}0`, limit: 1_000 });
  }

  throw new AmpError(
    'AMP-1706',
    `The space ${space} has no ${said}. \`ampmesh graph query --json\` shows the full ids.`,
  );
}

async function showStanding(agent: Agent, flags: Flags, id: string): Promise<void> {
  const entity = await findEntity(agent, flags, id);
  if (flags.json === true) return print(json(entity));
  print(id);
  note(
    `Status: ${entity.status}.${entity.lacks === undefined ? '' : ` To be a fact it needs ${entity.lacks}.`}`,
    ...(entity.lacks?.includes('another node')
      ? ['If the mesh has only one node, start that node with --independence model.']
      : []),
  );
}

async function settle(agent: Agent, flags: Flags, said: string): Promise<void> {
  const { id, body } = await findEntity(agent, flags, said);
  const among =
    flags.among === undefined
      ? (await agent.discover(body.text.slice(0, 1_000), { limit: 5 })).flatMap(({ hits }) =>
          hits.map((hit) => hit.agent),
        )
      : (await findNamed(agent, flags.among)).flat();
  const names = new Map((await agent.listAgents(among)).map(({ did, name }) => [did, name]));
  const nameOf = (did: Opinion['agent']) => names.get(did) ?? did;
  const describe = ({ agent: by, probability, movedBy, why }: Opinion) =>
    `  ${nameOf(by)}: ${probability.toFixed(2)}${movedBy.length === 0 ? '' : `, moved by ${movedBy.map(nameOf).join(', ')}`}. ${why}`;
  note(`Asking ${[...names.values()].join(', ') || 'nobody'}; each has one minute per round.`);
  const result = await runBeliefRounds(agent, {
    claim: body.text,
    among,
    onRound: (opinions, round) => note(`round ${round}`, ...opinions.map(describe)),
  });
  const { probability, spread, isSettled, rounds, failed } = result;
  for (const failure of failed) note(`${nameOf(failure.agent)} dropped out: ${failure.reason}`);
  const text = `${isSettled ? 'Converged' : 'Not converged'} after ${countOf(rounds.length, 'round')}: probability ${probability.toFixed(2)}, with a spread of ${spread.toFixed(2)}.`;
  print(flags.json === true ? json({ entity: id, ...result }) : text);
  const memory = openMemory(agent, flags.space);
  const trail = rounds.map((round) =>
    round.map((opinion) => [nameOf(opinion.agent), opinion.probability, ...opinion.movedBy.map(nameOf)]),
  );
  await memory.relate(
    'about',
    await memory.claim({ type: 'message', text, value: trail, tags: ['belief-rounds'] }),
    id,
  );
  if (!isSettled) process.exitCode = exitCodes.failure;
}
