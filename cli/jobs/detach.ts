/** `ampmesh ask --detach`: starts a job that the mesh runs without this process. */

import { hasOwnPermissions } from '../../apps/documents/client/index.ts';
import { upload } from '../../apps/documents/files/attachments.ts';
import { openJobs, type StartJobInit } from '../../apps/jobs/detached/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { describeRedundancy } from '../../protocol/raft/redundancy.ts';
import type { RecallChoice } from '../answer-cache/cached-ask.ts';
import { startWithCache } from '../answer-cache/detached-answers.ts';
import { readAttachFlag } from '../ask/attach.ts';
import { findMembers } from '../connect/as-agent.ts';
import { command, json, note, print } from '../terminal/screen.ts';
import { asPerson, type PersonFlags, readWhole } from './as-person.ts';

export async function detachJob(
  order: StartJobInit,
  attach: readonly string[],
  flags: PersonFlags & {
    readonly priority?: string;
    readonly agents: readonly string[] | undefined;
    readonly recall: RecallChoice;
  },
): Promise<void> {
  const attached = await readAttachFlag(attach);
  const priority = readWhole('--priority', flags.priority);
  await asPerson(flags, async (agent, init) => {
    const { only, models } = await findMembers(agent, flags.agents);
    if (models !== undefined) {
      throw new AmpError(
        'AMP-1502',
        `With --detach, --agent cannot name a shared model such as ${models[0]}.`,
      );
    }
    const files = await Promise.all(attached.map((file) => upload(agent, file)));
    const started = await startWithCache(
      agent,
      openJobs(agent, init),
      {
        ...order,
        files,
        priority,
        ...(only && { only }),
      },
      flags.recall,
    );
    if (await hasOwnPermissions(agent)) note('A detached job does not search private folders.');
    if (flags.json === true) return print(json(started));
    print(started.id);
    note(
      describeRedundancy(started),
      ...['follow', 'result'].map((verb) => command('ampmesh', 'jobs', verb, started.id)),
    );
  });
}
