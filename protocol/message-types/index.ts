/** Every type of message, by topic. A new type is one entry in the file of its topic. */

import { askingTypes } from './asking.ts';
import { streamingTypes } from './channels.ts';
import { thinkingTypes } from './collaboration.ts';
import { decidingTypes } from './decisions.ts';
import { rememberingTypes } from './graph.ts';
import { joiningTypes } from './joining.ts';
import { lookingTypes } from './queries.ts';
import { receiptTypes } from './receipts.ts';
import { slotTypes } from './slots.ts';
import { meetingTypes } from './spaces.ts';
import { workingTypes } from './tasks.ts';

/** The sections of `docs/protocol.md`, in the order in which an agent's author meets them. */
export const messageTopics = {
  'Joining a node': joiningTypes,
  'Requests and offers': askingTypes,
  'Tasks and contract net': workingTypes,
  'LLM scheduling': slotTypes,
  Spaces: meetingTypes,
  Collaboration: thinkingTypes,
  'Votes and approvals': decidingTypes,
  'Knowledge graph': rememberingTypes,
  'Queries and subscriptions': lookingTypes,
  Streams: streamingTypes,
  'Receipts and errors': receiptTypes,
};

export const messageTypes = {
  ...joiningTypes,
  ...askingTypes,
  ...workingTypes,
  ...slotTypes,
  ...meetingTypes,
  ...thinkingTypes,
  ...decidingTypes,
  ...rememberingTypes,
  ...lookingTypes,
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
