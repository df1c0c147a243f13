/** Conversation logs of coding assistants, in JSON Lines. Only the words of the user and the assistant are read. */
import * as z from 'zod';
import type { Content, TextBlock } from './extracted.ts';

const parts = z.array(
  z.object({ type: z.string().optional(), text: z.string().optional(), thought: z.unknown().optional() }),
);
const content = z.union([z.string().transform((text): z.infer<typeof parts> => [{ text }]), parts]);
const speaker = z.enum(['user', 'assistant']);

const turnSchema = z.union([
  // Claude Code and Qwen Code
  z
    .object({
      type: speaker,
      isMeta: z.literal(false).optional(),
      message: z.object({ role: z.string(), content: content.optional(), parts: parts.optional() }),
    })
    .transform(({ type, message }) => ({ role: type, content: message.content ?? message.parts ?? [] })),
  // Codex
  z
    .object({ type: z.literal('response_item'), payload: z.object({ role: speaker, content }) })
    .transform((entry) => entry.payload),
  // Gemini CLI
  z
    .object({ type: z.enum(['user', 'gemini']), id: z.string(), timestamp: z.string(), content })
    .transform((entry) => ({ role: entry.type, content: entry.content })),
]);

/** A log may begin with records that are no turns, and a long first turn may not fit into the sample. */
const opening =
  /^\{.{0,200}(?:"type":"(?:session_meta|file-history-snapshot|queue-operation)"|"parentUuid":[^,]+,"(?:isSidechain|sessionId)":|"leafUuid":|"sessionId":"[^"]+","projectHash":)|^\{"type":"(?:user|assistant)",.{0,400}"message":\{"role":/m;
/** Output of a command that the user has run is stored as the user's turn. */
const commandOutput =
  /^<(?:bash-std|local-command-std|user_shell_command|task-notification|environment_context)/;
const sampleChars = 65_536;

export function isTranscript(text: string): boolean {
  return text.startsWith('{') && opening.test(text.slice(0, sampleChars).replaceAll(/(?<=":|",) /g, ''));
}

export function readTranscript(text: string): Content {
  return { blocks: text.split('\n').flatMap((line, at) => readTurn(line, at + 1)) };
}

function readTurn(json: string, line: number): TextBlock[] {
  const turn = turnSchema.safeParse(parseRecord(json)).data;
  if (turn === undefined) return [];
  return turn.content
    .filter(
      ({ type = 'text', text, thought }) =>
        type.endsWith('text') && text && !thought && !commandOutput.test(text),
    )
    .map(({ text }) => ({ line, text: `${turn.role === 'user' ? 'User' : 'Assistant'}: ${text}` }));
}

function parseRecord(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    // The assistant may still be writing this line.
    return undefined;
  }
}
