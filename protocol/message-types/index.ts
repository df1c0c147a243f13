/** Every type of message, by topic. A new type is one entry in the file of its topic. */

import { askingTypes } from './asking.ts';
import { callTypes } from './calls.ts';
import { streamingTypes } from './channels.ts';
import { collaborationTypes } from './collaboration.ts';
import { decisionTypes } from './decisions.ts';
import { graphTypes } from './graph.ts';
import { joiningTypes } from './joining.ts';
import { queryTypes } from './queries.ts';
import { receiptTypes } from './receipts.ts';
import { slotTypes } from './slots.ts';
import { spaceTypes } from './spaces.ts';
import { taskTypes } from './tasks.ts';

/** The sections of `docs/reference/protocol.md`, in the order in which an agent's author meets them. */
export const messageTopics = {
  'Joining a node': joiningTypes,
  Calls: callTypes,
  'Requests and offers': askingTypes,
  'Tasks and contract net': taskTypes,
  'LLM scheduling': slotTypes,
  Spaces: spaceTypes,
  Collaboration: collaborationTypes,
  'Votes and approvals': decisionTypes,
  'Knowledge graph': graphTypes,
  'Queries and subscriptions': queryTypes,
  Streams: streamingTypes,
  'Receipts and errors': receiptTypes,
};

export const messageTypes = {
  ...joiningTypes,
  ...callTypes,
  ...askingTypes,
  ...taskTypes,
  ...slotTypes,
  ...spaceTypes,
  ...collaborationTypes,
  ...decisionTypes,
  ...graphTypes,
  ...queryTypes,
  ...streamingTypes,
  ...receiptTypes,
};

/** The example of a type, as it is sent. */
export function exampleOf(type: keyof typeof messageTypes): {
  readonly type: string;
  readonly [field: string]: unknown;
} {
  return { type, ...messageTypes[type].example };
}
