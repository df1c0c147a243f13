/** Feeds a detached run of shards, or writes the results of a detached batch. It removes itself when the run is done or gone. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { writeResults } from '../../../apps/datasets/index.ts';
import { feedRun } from '../../../apps/feeder/index.ts';
import { openRuns, type Runs, withoutNulls } from '../../../apps/runs/index.ts';
import { connectAgent, createAgentKey, readAgentKey } from '../../../client/connection/index.ts';
import { homeFolder } from '../../../node/local/home-folder.ts';
import { followAddress } from '../../../node/local/local-nodes.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import type { PartContext, PartKind } from '../part-kind.ts';
import { editServiceFile } from '../service-file.ts';

/** The target is the run's id. Only a batch without shards has `out`, the file of its results. */
const schema = z.strictObject({
  feed: z.string(),
  out: z.string().optional(),
  skipNull: z.boolean().optional(),
});
type FeedSettings = z.infer<typeof schema>;

/** A retry can come from anywhere, and no event announces it. */
const lookMs = 2_000;

export const feedPart: PartKind<FeedSettings> = {
  schema,
  async run(settings, context) {
    const { name, node, signal, log } = context;
    const init = { owner: await readAgentKey(readFileSync(homeFolder('key'), 'utf8')) };
    const key = await createAgentKey();
    const agent = await connectAgent({ nodes: [followAddress(node)], name: 'feeder', key, transient: true });
    const feeder = settings.out === undefined ? feedRun(agent, init, settings.feed, log) : undefined;

    try {
      const watching = watchRun(openRuns(agent, init), settings, context);
      await Promise.race([watching, feeder?.ended ?? watching]);
    } catch (error) {
      if (signal.aborted) return;
      if (!isErrorNamed(error, 'no-such-task')) throw error;
      log(`The run ${settings.feed} has been deleted, or has expired.`);
    } finally {
      await Promise.allSettled([feeder?.stop()]);
      agent.close();
    }

    await editServiceFile((document) => document.deleteIn(['parts', name]));
    await Promise.allSettled([sleep(60_000, undefined, { signal })]);
  },
};

/** Resolves when all inputs are done and written. */
async function watchRun(
  runs: Runs,
  { feed: id, out, skipNull }: FeedSettings,
  context: PartContext,
): Promise<void> {
  const { signal, log, report } = context;
  let written: string | undefined;

  for (;;) {
    const { state, note, endedAt, counts } = await runs.show(id, ['batch']);
    report({ state: 'running', summary: note });

    const version = JSON.stringify([endedAt, counts]);
    const isAtRest = endedAt !== undefined || state === 'paused';
    if (out !== undefined && version !== written && isAtRest) {
      await writeResults(out, skipNull ? withoutNulls(runs.results(id)) : runs.results(id));
      written = version;
      log(`The results are in ${out}.`);
    }
    if (state === 'done') return log(`${id}: ${note}`);
    await sleep(lookMs, undefined, { signal });
  }
}
