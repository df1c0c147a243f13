import {
  type DocumentSource,
  type Excerpt,
  matchesFilter,
  serveDocuments,
} from '../../../apps/documents/client/index.ts';
import { connectAgent, createAgentKey } from '../../../client.ts';
import { documentsCapability } from '../../../protocol/own-marks.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { type Call, copiesOf, inTeamWorld, type TeamWorld, type TeamWorldInit } from './team-world.ts';

/** Each file is a list of passages. A passage matches a query by the share of the query's long words in it. */
export async function share(
  name: string,
  texts: Readonly<Record<string, readonly string[]>>,
  date = '2025-01-01',
  titles: Readonly<Record<string, readonly [title: string, date: string]>> = {},
) {
  const dateOf = (file: string) => titles[file]?.[1] ?? date;
  const read = (file: string): Excerpt[] =>
    texts[file]!.map((text, at) => ({
      file,
      text,
      page: at + 1,
      date: dateOf(file),
      ...(titles[file] && { title: titles[file][0] }),
    }));
  const source: DocumentSource = {
    share: 'passages',
    version: () => '1',
    async search(query, filter = {}) {
      const words = query.toLowerCase().match(/[\w-]{4,}/g)!;
      const scoreOf = ({ text }: Excerpt) =>
        words.filter((word) => text.toLowerCase().includes(word)).length / words.length;
      const all = Object.keys(texts)
        .flatMap(read)
        .filter((excerpt) => matchesFilter(excerpt, filter));
      const scored = all
        .map((excerpt) => ({ ...excerpt, score: scoreOf(excerpt) }))
        .filter(({ score }) => score > 0);
      return scored.sort((a, b) => b.score - a.score).slice(0, filter.limit);
    },
    files: {
      read,
      count: (file) => texts[file]?.length,
      list: (filter) =>
        Object.entries(texts)
          .map(([file, { length }]) => ({ file, date, bytes: 1, passageCount: length }))
          .filter((file) => matchesFilter(file, filter)),
      query: () => Promise.reject(new Error('it has no tables')),
    },
  };
  const key = await createAgentKey();
  serveDocuments(
    await connectAgent({ nodes: [addressOfPlace(0)], name, key, capabilities: [documentsCapability] }),
    source,
  );
  await pass(3_000);
}

export function research(
  reply: TeamWorldInit['reply'],
  play: (world: TeamWorld) => Promise<void>,
  more: Partial<TeamWorldInit> = {},
) {
  const answer = (call: Call) => (call.kind === 'plan' ? { plan: { action: 'answer' } } : reply(call));
  return inTeamWorld(
    { roles: copiesOf(1), hasTools: true, delayMs: () => 2_000, reply: answer, ...more },
    play,
  );
}

/** The number under which the prompt or a tool's result shows this text. */
export function cite({ prompt, results }: Call, text: string): string {
  const sources = [prompt, ...results].join('\n').matchAll(/^`+ (\[\d+\]).*\n(.*)/gm);
  return [...sources].find((match) => match[2]!.includes(text))![1]!;
}
