/** Finds the user's corrections and low ratings of an agent's answers, from `ampmesh ask` and from the chat. */
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { readView, request } from '../../node/local/node-client.ts';
import { isErrorNamed } from '../../protocol/errors.ts';
import { isAgentNamed } from '../../protocol/identity/agent-name.ts';
import { followChat } from '../../server/web-api/browser/chat-events.ts';
import type { Chat, ChatHead } from '../../server/web-api/browser/chat-types.ts';
import { clipFeedback, type Feedback, listOwnFeedback } from '../answer-cache/own-feedback.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { note } from '../terminal/screen.ts';
import { type CaseSplit, normalizeQuestion } from './split-cases.ts';

/** With the cases, about as much as a context window of 8,192 tokens holds. */
const feedbackMax = 10;
/** Below this, `ampmesh rate` also evicts the answer from the cache. */
const ratingMin = 0.5;

/** Returns the newest feedback. It leaves out questions that would show the proposer a validation or test case. */
export async function collectFeedback(
  agent: string,
  { validation, test }: CaseSplit,
  choice: NodeChoice,
): Promise<readonly Feedback[]> {
  const unseen = [...validation, ...test].map(({ ask }) => normalizeQuestion(clipFeedback(ask)));
  const all = [...listOwnFeedback(), ...(await readChats(choice))]
    .filter(({ agents }) => agents.some((name) => isAgentNamed(name, agent)))
    .filter(({ rating = 1, correction }) => rating < ratingMin || correction !== undefined)
    .filter(({ question }) => {
      const asked = normalizeQuestion(question);
      return !unseen.some((ask) => asked.includes(ask));
    })
    .sort((a, b) => b.at - a.at);
  if (all.length > feedbackMax) {
    note(`Using the newest ${feedbackMax} of ${all.length} ratings and corrections.`);
  }
  return all.slice(0, feedbackMax);
}

async function readChats(choice: NodeChoice): Promise<readonly Feedback[]> {
  const node = findNode(choice);
  if (node === undefined) return [];
  const found: Feedback[] = [];
  for (const { id } of await readView<ChatHead[]>(node, '/page/chats')) {
    for await (const [chat] of followChat(await request(node, `/page/chats/${id}`))) {
      found.push(...listChatFeedback(chat));
      // Further events belong to a running turn, which has no feedback yet.
      break;
    }
  }
  return found;
}

function findNode(choice: NodeChoice): NodeAccess | undefined {
  try {
    return findNodes(choice, 'operator')[0];
  } catch (error) {
    if (choice.node !== undefined || !isErrorNamed(error, 'no-node')) throw error;
    note(`${error.what} Ratings and corrections from the chat are left out.`);
    return undefined;
  }
}

/** One private turn excludes the whole conversation, because its other turns may quote that answer. */
function listChatFeedback({ turns }: Chat): readonly Feedback[] {
  if (turns.some(({ isPrivate }) => isPrivate)) return [];
  return turns.flatMap(({ at, question, answer, rating, note: own }) =>
    answer === undefined
      ? []
      : {
          at,
          question: clipFeedback(question),
          answer: clipFeedback(answer.text),
          agents: answer.participants.filter(({ role }) => role !== 'folder').map(({ name }) => name),
          rating: rating && Number(rating === 'good'),
          correction: own?.correction,
        },
  );
}
