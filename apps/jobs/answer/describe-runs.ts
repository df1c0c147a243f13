/** The events of nested agents as lines of a timeline. */
import type { RunEvent } from '../../../client/internal.ts';
import { oneLine } from '../../../protocol/models/fence.ts';

const textLengthMax = 300;

/** Returns an `onEvent` that calls `say` with an agent's name and the rest of a sentence. */
export function describeRuns(say: (name: string, doing: string) => void): (event: RunEvent) => void {
  const names = new Map<string, string>();
  const texts = new Map<string, string>();

  return (event) => {
    const name = names.get(event.subagentRunId) ?? 'An agent';
    switch (event.type) {
      case 'SUBAGENT_STARTED': {
        const parent = names.get(event.parentSubagentRunId ?? '');
        names.set(event.subagentRunId, event.name);
        return say(event.name, parent === undefined ? 'is working' : `is working for ${parent}`);
      }
      case 'SUBAGENT_FINISHED':
      case 'SUBAGENT_ERROR':
        names.delete(event.subagentRunId);
        return say(name, event.type === 'SUBAGENT_FINISHED' ? 'has finished' : 'has not finished');
      case 'TOOL_CALL_START':
        return say(name, `is calling ${oneLine(event.toolCallName, 100)}`);
      case 'TEXT_MESSAGE_CONTENT': {
        const text = texts.get(event.messageId) ?? '';
        if (text.length <= textLengthMax) texts.set(event.messageId, text + event.delta);
        return;
      }
      case 'TEXT_MESSAGE_END': {
        const text = texts.get(event.messageId);
        texts.delete(event.messageId);
        if (text && event.metadata?.isVoid !== true) say(name, `says: ${oneLine(text, textLengthMax)}`);
      }
    }
  };
}
