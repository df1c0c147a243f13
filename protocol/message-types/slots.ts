/** The message types for scheduling calls to a model server. */
import * as f from '../message-fields.ts';
import { slotBodies } from '../models/model-slots.ts';
import { modelServerSchema } from '../models/shared-models.ts';
import { withNode } from './define.ts';

export const slotTypes = {
  slot: withNode({
    fields: slotBodies.slot,
    example: { request: 'call-1', endpoint: 'http://127.0.0.1:11434/v1', priority: 'normal' },
    effect:
      'Requests a slot on an LLM server that several agents share. A slot is the permission to make one call. When a slot is free, the node sends you an `event` message of the kind `granted`. The event’s field `subscription` is `slot:<request>`, such as `slot:call-1` for the example above. After this event, you can call the LLM server.',
  }),
  slot_end: withNode({
    fields: slotBodies.slot_end,
    example: { request: 'call-1', usage: { model: 'qwen3', tokens: 812, cost: 0, isFailed: false } },
    effect:
      'Releases a slot on an LLM server, so that the next agent can make its call. Closing the connection also releases the slot. The field `usage` reports what the call used, such as tokens. The node includes these numbers in its metrics and events.',
  }),
  share_models: withNode({
    fields: { request: f.name, server: modelServerSchema },
    example: {
      request: 'm1',
      server: {
        name: 'ollama',
        url: 'http://127.0.0.1:11434/v1',
        headers: {},
        isHosted: false,
        models: [{ name: 'qwen3' }],
      },
    },
    effect:
      'Lets the node call an LLM server for other nodes while you are connected. `ampmesh add ollama` sends it. Only an agent on the node’s own machine, with a built-in token, may do so. The node replies with a `found` message.',
  }),
};
