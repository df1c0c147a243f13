/** Records a call that the handler of a call with a key makes. */
import { stepsFeature } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type CallRequest, failureOf } from '../../calls/index.ts';
import type { CallOptions, CallOutput } from './call-by-key.ts';
import type { Step } from './journal.ts';
import { type KeyedContext, recordItems } from './steps.ts';
import { askDurably, describeDenial, needsApproval } from './waits.ts';

type Send = (request: CallRequest, options: CallOptions) => Promise<CallOutput>;

export async function callAsStep(
  context: KeyedContext,
  request: CallRequest,
  options: CallOptions,
  send: Send,
): Promise<CallOutput> {
  const { journal } = context;
  const { key, to, idempotencyKey, isSubmitted } = options;
  const worker = typeof to === 'object' ? (Object(to).identity ?? to.did) : to;
  const input = { value: request.value, key, worker, idempotencyKey, isSubmitted };

  /** A worker may leave the wait for a person to this call, which can do that without a deadline or a process. */
  async function sendWithApproval(
    step: Step,
    own: CallRequest,
    ownOptions: CallOptions,
  ): Promise<CallOutput> {
    const hasSteps = journal.init.agent.nodeFeatures?.includes(stepsFeature) === true;
    const sendAs = (approval: 'offered' | 'given') =>
      send(
        { ...own, step: hasSteps ? { id: step.id, approval } : undefined },
        { ...ownOptions, within: { journal, step } },
      );

    try {
      return await sendAs('offered');
    } catch (error) {
      if (!(error instanceof AmpError && error.facts.name === needsApproval)) throw error;

      const { question, opinions } = Object(error.facts.data);
      const answer = await askDurably(journal, step, { question, opinions }, request.skill, true);
      if (answer.verdict === 'approve') return sendAs('given');
      throw failureOf('The worker', request.skill, {
        kind: 'failed',
        name: 'Denied',
        message: describeDenial(answer),
      });
    }
  }

  if (request.onItem === undefined)
    return journal.run(context.step, request.skill, input, (step) =>
      sendWithApproval(step, request, options),
    );

  await recordItems(context, `the items of ${request.skill}`, input, request.onItem, (step, items) => {
    function onRestart(): unknown {
      items.clear();
      return options.onRestart?.();
    }
    return sendWithApproval(
      step,
      { ...request, onItem: items.add },
      { ...options, ...(options.onRestart && { onRestart }) },
    );
  });
  return { name: '', value: undefined };
}
