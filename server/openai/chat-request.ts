/** Converts an OpenAI chat completion request to a job's question. @see https://platform.openai.com/docs/api-reference/chat */
import * as z from 'zod';
import type { Agent } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { askOptions, pickAskOptions } from '../../protocol/job/ask-options.ts';
import type { Turn } from '../../protocol/job/messages.ts';
import { limits } from '../../protocol/limits.ts';
import type { CallerQuestion } from '../callers/ask-for-caller.ts';

const dataUrl = z
  .string()
  .regex(/^data:[^,]*;base64,/, { error: 'must be a base64 data URL, because the node fetches nothing' });
const part = z.discriminatedUnion('type', [
  z.object({ type: z.literal('text'), text: z.string() }),
  z.object({ type: z.literal('image_url'), image_url: z.object({ url: dataUrl }) }),
  z.object({
    type: z.literal('file'),
    file: z.object({ filename: z.string().min(1).max(255), file_data: dataUrl }),
  }),
]);
const message = z.object({
  role: z.enum(['system', 'developer', 'user', 'assistant', 'tool']),
  content: z.preprocess(
    (given) => (typeof given === 'string' ? [{ type: 'text', text: given }] : (given ?? [])),
    z.array(part),
  ),
});

/** Sampling fields are ignored, because each agent has its own. Fields that promise another kind of answer are refused. */
export const chatRequestSchema = z.object({
  model: z.string().min(1),
  messages: z.array(message).min(1).max(10_000),
  stream: z.boolean().nullish(),
  stream_options: z.object({ include_usage: z.boolean().nullish() }).nullish(),
  n: z.literal(1, { error: 'must be 1' }).nullish(),
  tool_choice: z.enum(['none', 'auto'], { error: 'the mesh never calls the tools of a client' }).nullish(),
  response_format: z.object({ type: z.literal('text', { error: 'the mesh answers with text' }) }).nullish(),
  fresh: z.boolean().optional(),
  ...askOptions,
});
export type ChatRequest = z.infer<typeof chatRequestSchema>;

/** Separates a withdrawn draft from the text that replaces it. */
export const correctionMark = '\n\n---\n\n**Correction.** The following replaces the text above.\n\n';
const filesQuestion = 'Describe the attached files.';

/** The limits of the MCP tool `ask` and of a team's brief. */
const questionCharsMax = 60_000;
const turnsMax = 200;

/** Stores the files of all messages on the node. @throws AmpError AMP-1502 for a conversation that cannot be asked */
export async function toQuestion(agent: Agent, request: ChatRequest): Promise<CallerQuestion> {
  const { messages, fresh } = request;
  const turns = messages.map(({ role, content }): Turn => {
    const text = content
      .flatMap((part) => (part.type === 'text' ? part.text : []))
      .join('\n')
      .toWellFormed();
    // A client's system prompt is the user's input to the agents, which keep their own instructions.
    return role === 'assistant' ? { role, text: text.split(correctionMark).at(-1)! } : { role: 'user', text };
  });
  const { text: typed } = turns.pop()!;
  const hasFile = messages.at(-1)!.content.some((part) => part.type !== 'text');
  const query = typed.trim() === '' && hasFile ? filesQuestion : typed;
  if (messages.at(-1)!.role !== 'user' || query.trim() === '') {
    throw new AmpError('AMP-1502', 'The last message must be a user message with text or a file.');
  }
  const conversation = turns.filter(({ text }) => text.trim() !== '');
  const parts = messages.flatMap(({ content }) => content).filter((part) => part.type !== 'text');
  if (
    query.length > questionCharsMax ||
    conversation.length > turnsMax ||
    parts.length > limits.attachmentsMax
  ) {
    throw new AmpError(
      'AMP-1502',
      `A request can have at most ${turnsMax} earlier messages, ${limits.attachmentsMax} files and a last message of ${questionCharsMax} characters.`,
    );
  }
  const files = [];
  for (const [at, part] of parts.entries()) {
    const url = part.type === 'file' ? part.file.file_data : part.image_url.url;
    const mediaType = url.slice('data:'.length, url.indexOf(';')) || 'application/octet-stream';
    const name = part.type === 'file' ? part.file.filename : `image-${at + 1}.${mediaType.split('/')[1]}`;
    files.push(
      await agent.blobs.put(name, mediaType, Buffer.from(url.slice(url.indexOf(',') + 1), 'base64')),
    );
  }
  return {
    query,
    files,
    ...pickAskOptions(request),
    // A chat UI regenerates an answer by sending the same request again.
    isFresh: fresh ?? true,
    ...(conversation.length > 0 && { conversation }),
  };
}
