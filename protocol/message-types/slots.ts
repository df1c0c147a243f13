/** Taking turns at a model server. */
import { slotBodies } from '../model-slots.ts';
import { withNode } from './define.ts';

export const slotTypes = {
  slot: withNode({
    fields: slotBodies.slot,
    example: { request: 'call-1', endpoint: 'http://127.0.0.1:11434/v1', priority: 'normal' },
    effect:
      'Wait for your turn at a model server: the `event` `granted` comes under `slot:<request>`. Then call it.',
  }),
  slot_end: withNode({
    fields: slotBodies.slot_end,
    example: { request: 'call-1', usage: { model: 'qwen3', tokens: 812, cost: 0, isFailed: false } },
    effect:
      'The slot goes to the next agent, as it does when your connection ends. `usage` enters metrics and events.',
  }),
};
