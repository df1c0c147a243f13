/** Finds the open requests that nobody took, or whose answer was rated bad. */
import { digestText } from '../../apps/documents/client/index.ts';
import { requestReportSchema } from '../../apps/jobs/cache/report-request.ts';
import type { Agent, DeliveredOf } from '../../client.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';
import { oneLine } from '../../protocol/models/fence.ts';

/** A rating counts if it comes within this many requests. */
const rememberedMax = 10_000;
/** As long as an example of an agent file may be. */
const requestCharsMax = 500;

export function watchUnmet(agent: Agent, onUnmet: (request: string) => void): void {
  const byDigest = new Map<string, string>();
  const bySpace = new Map<string, string>();

  agent.subscribe({ types: ['broadcast'] }, (event) => {
    const { query } = event.message as DeliveredOf<'broadcast'>;
    remember(byDigest, digestText(query), oneLine(query, requestCharsMax));
  });

  agent.on('message', (message) => {
    const report =
      message.type === 'answer' ? requestReportSchema.safeParse(message.content).data : undefined;
    const request = byDigest.get(report?.digest ?? '') ?? bySpace.get(report?.space ?? '');
    if (report === undefined || request === undefined) return;

    if (!report.isMet) onUnmet(request);
    else if (report.space !== undefined) remember(bySpace, report.space, request);
  });
}

function remember(map: Map<string, string>, key: string, request: string): void {
  map.set(key, request);
  evictOldest(map, rememberedMax);
}
