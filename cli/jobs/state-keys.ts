/** `ampmesh queue keys`, `export` and `erase`: the keys of a state, for the holder of its state key or an operator. */

import { globSync, readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { type AgentKey, readAgentKey, readStateKey } from '../../client/connection/index.ts';
import { QueueLink } from '../../client/queue/index.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { AmpError, isCodeNamed } from '../../protocol/errors.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { parseEnvironment, qualify } from '../../protocol/identity/environment.ts';
import { stateQueuePrefix } from '../../protocol/queue/requests.ts';
import type { KeeperShown, KeyShown } from '../../protocol/queue/task-record.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { addPersonCommand, asPerson, type PersonFlags } from './as-person.ts';
import { checkQueueExists } from './queue-results.ts';

interface KeyFlags extends PersonFlags {
  readonly environment?: string;
}

type KeyAction = (link: QueueLink, key: string | undefined, flags: KeyFlags) => Promise<void>;

/** The maximum number of rows in a table. `--json` lists all. */
const shownMax = 200;

export function addKeyCommands(parent: Command): void {
  const add = (usage: string, summary: string, act: KeyAction) =>
    addPersonCommand(parent, usage, summary)
      .option('--environment <name>', 'environment of the state, such as staging')
      .action(function (this: Command) {
        return withState(this.args, this.opts(), act);
      });

  add(
    'keys <state> [key]',
    "list the keys of a skill's state, or show the state of one",
    (link, key, flags) => (key === undefined ? listKeys(link, flags) : exportKeys(link, key)),
  );
  add('export <state> [key]', 'print the state of every key, or of one, as lines of JSON', exportKeys);
  add('erase <state> <key>', "erase a key's state and calls from the disks of all keepers", eraseKey);
}

function withState([state = '', key]: readonly string[], flags: KeyFlags, act: KeyAction): Promise<void> {
  const environment = parseEnvironment(flags.environment);
  const name = state.startsWith(stateQueuePrefix)
    ? state
    : `${stateQueuePrefix}${qualify('state', state, environment)}`;

  return asPerson(flags, async (agent, init) => {
    await checkQueueExists({ agent, queue: agent.queue(name, init) });
    const owners = flags.operator === true ? [] : await listStateKeys();
    const links = [...owners, init.owner].map((owner) => new QueueLink(agent, name, { ...init, owner }));
    await act(await findAdmitted(links), key, flags);
  });
}

/** A machine may have one state key for each project and environment. */
export async function listStateKeys(): Promise<readonly AgentKey[]> {
  if (process.env.AMPMESH_STATE_KEY) return [await readStateKey()];

  const files = globSync('state*.key', { cwd: homeFolder('agents') });
  return Promise.all(files.map((file) => readAgentKey(readFileSync(homeFolder('agents', file), 'utf8'))));
}

/** Returns the first link whose key may read the state. @throws AmpError the refusal of the last one */
async function findAdmitted([link, ...others]: readonly QueueLink[]): Promise<QueueLink> {
  try {
    await link!.call('keys', { key: '-' });
    return link!;
  } catch (error) {
    const { code } = fieldsOf(error);
    if (isCodeNamed(code, 'no-right') && others.length > 0) return findAdmitted(others);
    throw error;
  }
}

async function listKeys(link: QueueLink, flags: KeyFlags): Promise<void> {
  const rows: string[][] = [];

  for await (const { key, bytes } of link.page<KeyShown>('keys', {})) {
    if (flags.json === true) {
      print(json({ key, bytes }));
      continue;
    }
    rows.push([key, String(bytes)]);
    if (rows.length > shownMax) break;
  }

  if (flags.json !== true) {
    print(rows.length === 0 ? 'none' : table(['key', 'bytes'], rows.slice(0, shownMax)));
  }
  if (rows.length > shownMax) note(`Showing only ${shownMax} keys. --json lists all.`);
}

async function exportKeys(link: QueueLink, key: string | undefined): Promise<void> {
  const { parseState } = await import('../../client/define/index.ts');
  const { encodeValue } = await import('../../client/calls/index.ts');
  let count = 0;

  for await (const stored of link.page<KeyShown>('keys', { key, withStates: true })) {
    const text = await readLatest(link, stored);
    if (text === undefined) continue;

    const { version, value, types } = parseState(text);
    const { value: state } = await encodeValue('The state', value);
    print(json({ key: stored.key, version, state, types: types?.length ? types : undefined }));
    count += 1;
  }

  if (key !== undefined && count === 0) throw describeMissing(link, key);
}

/** A call may replace or delete a state while its file is fetched. */
async function readLatest(link: QueueLink, stored: KeyShown, triesLeft = 5): Promise<string | undefined> {
  try {
    return await link.unpack(stored);
  } catch (error) {
    const [latest] = (await link.call<KeyShown>('keys', { key: stored.key, withStates: true })).items;
    if (triesLeft === 0 || latest?.long?.sha256 === stored.long?.sha256) throw error;
    return latest && readLatest(link, latest, triesLeft - 1);
  }
}

async function eraseKey(link: QueueLink, key: string | undefined, flags: KeyFlags): Promise<void> {
  const { items: keepers, explain } = await new QueueLink(link.agent, undefined).call<KeeperShown>(
    'keepers',
    {},
  );
  const offline = keepers.filter(({ isHeard }) => !isHeard).map(({ name }) => name);

  const counts = await Array.fromAsync(link.page<number>('erase', { key }));
  const count = counts.reduce((sum, count) => sum + count, 0);
  // The key may be mistyped.
  if (count === 0) process.exitCode = exitCodes.failure;
  if (flags.json === true) return print(json({ erased: key, count, offline }));

  if (count === 0) return print(`${link.name} has no state and no calls for "${key}". Check its spelling.`);

  print(`Erased "${key}": ${countOf(count, 'record')}.`);
  for (const name of offline) note(`The keeper ${name} is offline, and keeps the text until it is back.`);
  if (explain.external !== undefined) {
    note('The NATS servers keep the text in their files until they free those blocks.');
  }
  note(
    'The keepers now rewrite their files, which takes up to two minutes. One that is offline does so once it is back.',
    'Not changed: backups, logs, and the archive of an earlier Raft group, which "ampmesh compact --history" deletes.',
  );
}

function describeMissing({ name }: QueueLink, key: string): AmpError {
  return new AmpError(
    'AMP-2002',
    `${name} has no key "${key}".`,
    { key },
    undefined,
    'Omit the key to list all.',
  );
}
