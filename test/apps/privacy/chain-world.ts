/** A chain of facts over real folders. A seed draws its length, and each link's kind, host and audience. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import { listSources } from '../../../apps/sources/client/index.ts';
import { type ServedFolder, serveFolder } from '../../../apps/sources/folder/serve-folder.ts';
import { type Agent, createMemoryStore } from '../../../client/connection/index.ts';
import { serveModel } from '../../../client.ts';
import { privacyGuarantee } from '../../../protocol/privacy/index.ts';
import { until } from '../../harness/nodes.ts';
import { writeFiles } from '../documents/owners.ts';
import { findSecrets, type PrivateWorld } from './private-world.ts';

export type Chain = Awaited<ReturnType<typeof drawChain>>;

export const question = 'Why does checkout keep failing for order ord-58213?';

/** Every audience admits these, and none admits Mallory. */
const hosts = [
  ['server', 0],
  ['server', 1],
  ['erik', 0],
  ['dana', 1],
] as const;
const audiences = [['ops'], ['staff'], ['dana', 'erik']];
const verbs = ['got no prices from', 'is cabled through', 'was reconfigured by', 'draws power from'];
const files = {
  log: (text: string) => ({ 'app.log': `2026-03-10T08:14:07Z ERROR ${text}\n` }),
  note: (text: string) => ({ 'note.md': `${text}.\n` }),
  json: (msg: string) => ({ 'events.jsonl': `${JSON.stringify({ time: '2026-03-10T08:14:07Z', msg })}\n` }),
};

export async function drawChain(world: PrivateWorld, root: string) {
  const pick = <Item>(items: readonly Item[]) => items[world.below(items.length)]!;
  for (const name of ['dana', 'erik', 'fay', 'mallory']) await world.addPerson(name);
  await world.setGroup('ops', ['dana', 'erik']);
  await world.setGroup('staff', ['dana', 'erik', 'fay']);
  const dana = await world.attach('dana', 'dana', 1);

  const can = { text: 'Answers questions', guarantees: [privacyGuarantee] };
  async function call({ prompt, schema }: ModelRequest) {
    const text = schema
      ? JSON.stringify({ plan: { action: 'answer' } })
      : `They are ${findSecrets(prompt).sort().join(', ')} [1].`;
    return { text, tokenCount: 1 };
  }
  const models = [{ name: 'repeating', hosted: false, tools: false, window: 32_000, call }];
  serveModel(await world.attach('server', 'llm', 0, can), { can: can.text, models });
  await world.settle();

  const drawn = verbs.slice(0, 3 + world.below(2)).map((verb, at) => ({
    verb,
    host: pick(hosts),
    audience: pick(audiences),
    write: at === 0 ? files.log : pick(Object.values(files)),
  }));
  const links = await Promise.all(
    drawn.map(async (link, at) => ({
      ...link,
      agent: await world.attach(link.host[0], `link${at}`, link.host[1]),
    })),
  );
  const served: ServedFolder[] = [];
  const stop = () => Promise.all(served.splice(0).map((folder) => folder.stop()));

  async function share(
    agent: Agent,
    content: Record<string, string>,
    audience: readonly string[] | undefined,
  ) {
    const folder = writeFiles(mkdtempSync(join(root, 'files-')), content);
    const seat = {
      agent,
      folder: mkdtempSync(join(root, 'home-')),
      store: createMemoryStore(),
      note: () => undefined,
      warn: () => undefined,
    };
    const one = serveFolder(seat, { folder, share: 'passages', include: ['logs'], with: audience });
    served.push(one);
    await one.ready;
    await until(async () => {
      const [listed] = (await listSources(dana, { among: [agent.did] })).sources;
      return (
        listed !== undefined &&
        Boolean(listed.isRestricted) === Boolean(audience) &&
        Boolean(listed.hasRecords) === !('note.md' in content)
      );
    });
    return { ...one, folder };
  }

  return {
    dana,
    stop,
    share,
    /** Its own audience must not matter. */
    outsidersAudience: pick([undefined, ['ops']]),
    /** Serves the chain with the secrets from this number on. */
    async plant(first: number, isRestricted: boolean) {
      await stop();
      const secrets = links.map((_, at) => `zqsecret${first + at}x`);
      for (const text of secrets) {
        world.secrets.set(text, {
          text,
          mayReach: (place) => !isRestricted || !/mallory|node 2|every/.test(place),
        });
      }

      const names = ['ord-58213', ...secrets];
      const [log] = await Promise.all(
        links.map(({ agent, verb, write, audience }, at) =>
          share(agent, write(`${names[at]} ${verb} ${names[at + 1]}`), isRestricted ? audience : undefined),
        ),
      );
      return { secrets, log: join(log!.folder, 'app.log') };
    },
  };
}
