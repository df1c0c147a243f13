/** What open assistants have announced, as a source. The requester's node has it, so no assistant spends tokens on a clue. */

import type { Agent } from '../../../client/connection/index.ts';
import { hasWhole, type SourceRequest } from '../../../protocol/sources/index.ts';
import type { SourceAnswer } from './ask-source.ts';
import { listOpenAssistants } from './list-assistants.ts';

const place = 'announcement';

export function openAnnouncementSource(agent: Agent) {
  async function read() {
    const assistants = (await listOpenAssistants(agent)).filter(({ did }) => did !== agent.did);
    return assistants.flatMap(({ name, capabilities }) =>
      capabilities.map((text) => ({ by: name, place, text })),
    );
  }

  let reading: ReturnType<typeof read> | undefined;
  const list = () => (reading ??= read());

  async function lookUp({ identifiers = [] }: SourceRequest): Promise<SourceAnswer[]> {
    return [...Map.groupBy(await list(), ({ by }) => by)].flatMap(([name, own]) => {
      const records = identifiers.flatMap((identifier) =>
        own.filter(({ text }) => hasWhole(text, identifier)).map(({ text }) => ({ text, place, identifier })),
      );
      return records.length === 0
        ? []
        : { name, records, passages: [], passageCounts: new Map(), notices: [] };
    });
  }

  return { list, lookUp };
}
