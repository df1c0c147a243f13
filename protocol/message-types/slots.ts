/** The message types for scheduling calls to a model server. */
import { slotBodies } from '../model-slots.ts';
import { withNode } from './define.ts';

export const slotTypes = {
  slot: withNode({
    fields: slotBodies.slot,
    example: { request: 'call-1', endpoint: 'http://127.0.0.1:11434/v1', priority: 'normal' },
    effect:
      'Requests a slot on an LLM server that several agents share. A slot is the permission to make one call. When a slot is free, the node sends the event `granted` on the subscription `slot:<request>`. You can then call the server.',
  }),
  slot_end: withNode({
    fields: slotBodies.slot_end,
    example: { request: 'call-1', usage: { model: 'qwen3', tokens: 812, cost: 0, isFailed: false } },
    effect:
      'Releases a slot on an LLM server, so that the next agent can make its call. Closing the connection also releases the slot. The node adds `usage` to its metrics and events.',
  }),
};
