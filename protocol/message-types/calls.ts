/** The frames of a call. They pass from agent to agent like envelopes, but are neither signed nor stored. */
import { callFields } from '../calls/index.ts';
import * as f from '../message-fields.ts';
import { shown, withNode } from './define.ts';

const head = { id: 'c1', to: shown.did };

export const callTypes = {
  call: withNode({
    fields: callFields.call,
    example: { ...head, skill: 'count', value: { text: 'one two' }, timeoutMs: 60_000 },
    effect:
      'Calls a skill of the agent in `to`. It arrives with `from` and `name`, and is answered with one `call_reply`. See [typed skills and calls](../../protocol/calls/README.md#typed-skills-and-calls).',
  }),
  call_reply: withNode({
    fields: callFields.call_reply,
    example: { ...head, value: { words: 2 } },
    effect:
      'Ends a call with its `value`, or with `error`: an object with `kind` and `message`. Copy `id` from the call, and put its `from` into `to`. A node sends this too, if it cannot deliver a call.',
  }),
  call_item: withNode({
    fields: callFields.call_item,
    example: { ...head, index: 0, value: { word: 'one' } },
    effect: 'Carries one item of a streaming skill. The first has the `index` 0.',
  }),
  call_ack: withNode({
    fields: callFields.call_ack,
    example: { ...head, taken: 8 },
    effect:
      'Tells the worker how many items the caller has taken in all. The worker may send items with an `index` below `taken` plus the call’s `window`.',
  }),
  call_cancel: withNode({
    fields: callFields.call_cancel,
    example: head,
    effect: 'Tells the worker that the caller no longer waits. No reply is needed.',
  }),
  call_probe: withNode({
    fields: callFields.call_probe,
    example: { to: shown.did, calls: [{ id: 'c1' }] },
    effect:
      'Asks about calls that have no reply yet. The answer is a `call_status`. The worker’s node answers, unless the worker has joined with an instance.',
  }),
  call_status: withNode({
    fields: callFields.call_status,
    example: { to: shown.did, state: 'alive', ids: ['c1'] },
    effect:
      'Tells a caller the `state` of the worker that has these calls: `alive`, `offline`, `unreachable` (its node), `restarted` (the process is gone) or `unsupported` (its node has no calls).',
  }),
  call_drain: withNode({
    fields: { request: f.name },
    example: { request: 'd1' },
    effect:
      'Makes the node refuse new calls to this connection with the error `stopping`. After the `found` that answers it, no call arrives. Send it before a graceful stop. A node sends it when it stops, and then waits up to 2 s for open calls: keep new ones for the next connection.',
  }),
};
