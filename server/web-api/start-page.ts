/** Chooses the page on which the web UI opens. */
import { listOwners } from '../../apps/documents/client/index.ts';
import type { IntegrationHost } from '../../node/http/integrations.ts';
import type { Observability } from '../../node/observability/index.ts';
import { listPublic } from './agents.ts';
import type { StartPage } from './browser/api-types.ts';
import type { PageViewer } from './person.ts';

/** The chat needs a share, a model, an agent that answers questions, or an earlier conversation. */
export async function chooseStartPage(host: IntegrationHost, viewer: PageViewer): Promise<StartPage> {
  return { page: (await hasUseForChat(host, viewer)) ? 'chat' : 'timeline' };
}

async function hasUseForChat({ observability, models }: IntegrationHost, { person, access }: PageViewer) {
  if (person!.chats.list('').length > 0) return true;
  if (hasAnsweringAgent(observability)) return true;
  if ((await models.list(access)).length > 0) return true;

  const { owners, offline } = await listOwners(await person!.agent(), 'documents', {});
  return owners.length + offline.length > 0;
}

/** Such as an LLM agent. It describes what it can do in words, whereas a defined agent has typed skills. */
function hasAnsweringAgent(observability: Observability): boolean {
  const records = listPublic(observability);
  const isTypedOrPerson = (tag: string) => tag.startsWith('skill:') || tag === 'person';
  return Map.groupBy(records, ({ agent }) => agent)
    .values()
    .some((own) => !own.some(({ tags }) => tags?.some(isTypedOrPerson)));
}
