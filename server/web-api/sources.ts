/** The Explore page's requests. They are the operations of `/sources`, made by the viewer's own agent. */

import * as z from 'zod';
import { excludesRequester, readDirectory, searchDocuments } from '../../apps/documents/client/index.ts';
import { connectSources, listSources } from '../../apps/sources/client/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { lostAfterMs } from '../../protocol/machines/liveness.ts';
import { did } from '../../protocol/message-fields.ts';
import type { Sources } from '../../protocol/sources/index.ts';
import { takeFinalResult, takeFirstResult } from './final-results.ts';
import type { PageViewer } from './person.ts';
import { searchSchema, showSearch } from './search.ts';

export interface ShownMachine {
  readonly name: string;
  readonly labels: readonly string[];
  readonly sources: readonly {
    readonly name: string;
    /** The viewer can query its logs or tables. */
    readonly hasRecords: boolean;
    /** Why it cannot answer. */
    readonly absence?: string;
  }[];
}

export interface PageSources extends Sources {
  machines(request: object): Promise<readonly ShownMachine[]>;
  documents(request: {
    readonly text: string;
    readonly on?: string | undefined;
  }): Promise<ReturnType<typeof showSearch>>;
}

/** `label` has the DIDs of the private sources from which the view has taken a value. */
export const sourcesBodySchema = z.looseObject({
  label: z.array(did).max(5_000).optional(),
  takesProvisional: z.boolean().optional(),
  finalId: z.string().optional(),
});

/** `signal` ends the work of the sources when the page no longer waits. */
export async function operateAs(
  { person, access }: PageViewer,
  name: string,
  { label: owners = [], takesProvisional, finalId, ...body }: z.infer<typeof sourcesBodySchema>,
  signal: AbortSignal,
) {
  const agent = await person!.agent();
  const label = owners.map((owner) => ({ agent: owner, epoch: 0 }));
  const isGuest = access.limits !== undefined;
  const operations: Partial<PageSources> = {
    ...(!isGuest && connectSources(agent, { signal, label })),
    machines: () => listMachines(agent, isGuest),
    async documents(request) {
      const { text = '', on } = searchSchema.safeParse(request).data ?? {};
      return showSearch(await searchDocuments(agent, text, { on, signal, label, skipsRecords: !isGuest }));
    },
  };
  if (!Object.hasOwn(operations, name)) {
    throw new AmpError('AMP-1502', `Your operations are ${Object.keys(operations).join(', ')}.`);
  }

  try {
    if (finalId !== undefined) return await takeFinalResult(agent.did, signal, finalId);
    if (takesProvisional && name !== 'machines' && name !== 'documents') {
      return await takeFirstResult(agent.did, signal, (own, onProvisional) =>
        connectSources(agent, { signal: own, label, onProvisional, silenceMs: lostAfterMs })[
          name as keyof Sources
        ](body as never),
      );
    }
    return await operations[name as keyof PageSources]!(body as never);
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

/** Lists the machines from the roster alone, so no source has to do any work. */
async function listMachines(agent: Agent, isGuest: boolean): Promise<ShownMachine[]> {
  const access = { directory: {} };
  const { machines } = await readDirectory(agent, access);
  const { sources, unanswered } = await listSources(agent, access, isGuest);
  const excluded = await Promise.all(
    sources.map((source) => 'agent' in source && excludesRequester(agent, source)),
  );

  const all = [
    ...sources
      .filter((_, at) => !excluded[at])
      .map(({ placement, hasRecords = false }) => ({ placement, hasRecords: hasRecords && !isGuest })),
    ...unanswered.map(({ placement, reason }) => ({ placement, hasRecords: !isGuest, absence: reason })),
  ];
  const byNode = Map.groupBy(all, ({ placement }) => placement?.machine.node);
  return machines
    .filter(({ node }) => byNode.has(node))
    .map(({ node, name, labels }) => ({
      name,
      labels,
      sources: byNode.get(node)!.map(({ placement, ...rest }) => ({ name: placement!.source, ...rest })),
    }))
    .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}
