/** A mock LLM that plays back the replies of a build, whatever the order in which the workers ask. */
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';

export interface PlayedCall {
  /** "plan", "replan", or "task ID". */
  readonly conversation: string;
  /** The number of tool results that the request has. */
  readonly turn?: number;
  readonly text?: string;
  readonly calls?: readonly (readonly [tool: string, input: object])[];
}

export function nameConversation(prompt: string): string {
  if (!prompt.includes('You lead a team of programmers')) {
    return /^`{3,} (task \S+)$/m.exec(prompt)?.[1] ?? 'other';
  }
  return prompt.includes('The earlier plan has stopped') ? 'replan' : 'plan';
}

/** The model's name is "played". Replies for the same turn are used in order, and the last one repeats. */
export function startPlayedModel(
  script: readonly PlayedCall[],
  beforeReply: (conversation: string) => unknown = () => undefined,
): Promise<ModelServer> {
  const used = new Set<PlayedCall>();
  return startModelServer({
    scripts: {
      async played({ text: prompt, results }) {
        const conversation = nameConversation(prompt);
        await beforeReply(conversation);
        const fitting = script.filter(
          (call) => call.conversation === conversation && (call.turn ?? 0) === results.length,
        );
        const reply = fitting.find((call) => !used.has(call)) ?? fitting.at(-1);
        if (reply === undefined) return { text: 'I give up.' };
        used.add(reply);
        const [tool, ...moreTools] = (reply.calls ?? []).map(([name, input]) => ({
          name,
          arguments: JSON.stringify(input),
        }));
        return { text: reply.text ?? '', tool, moreTools };
      },
    },
  });
}
