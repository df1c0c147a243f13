/** `ampmesh jobs delete`: erases one of the user's jobs on every node that took part in it. */
import { moderateSpace, rateAnswer, readAgentKey } from '../../client.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { openAnswerFiles } from '../answer-cache/answer-files.ts';
import { findAsked } from '../answer-cache/cached-ask.ts';
import { forgetFeedback } from '../answer-cache/own-feedback.ts';
import { type AgentFlags, asAgent } from '../connect/as-agent.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';

export async function deleteJob(id: string | undefined, flags: AgentFlags): Promise<void> {
  const found = findAsked(id);
  if (found === undefined) {
    throw new AmpError(
      'AMP-2404',
      `You have no ${id === undefined ? 'last job' : `job ${id}`}. Detached jobs cannot be deleted.`,
    );
  }
  const { job, asked } = found;
  forgetFeedback(job.id);
  await asAgent(flags, await readAgentKey(found.key), async (agent) => {
    const { unheard } = await moderateSpace(agent, job.space).erase();
    // A bad rating of no author only removes the answer from the user's cache.
    await rateAnswer(agent, { ...job, contributions: [] }, 0, { ...asked, answers: openAnswerFiles() });
    if (unheard.length > 0) process.exitCode = exitCodes.failure;
    if (flags.json === true) return print(json({ job: job.id, unheard }));
    print(`Erased the job "${asked.query.slice(0, 200)}".`);
    if (unheard.length > 0) {
      print(`${countOf(unheard.length, 'node')} did not confirm, and may be offline.`);
    }
    note(
      'Each earlier turn of a conversation is a job of its own, and the folder of the answer is not changed.',
      'A job that used no private folder also leaves excerpts in events, the knowledge graph and agents’ memories.',
    );
  });
}
