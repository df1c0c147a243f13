/** The messages that the client has: those of its request, and those that the events of this run have added. */
import { type Event, EventType, type Message, type ToolCall } from '@ag-ui/core';

/** The characters that one run adds. Beyond that, the transcript is given up, and void texts stay with the client. */
const addedLengthMax = 4 * 1024 * 1024;

export class Transcript {
  readonly #messages: Map<string, Message>;
  /** By id: the tool calls without a result. */
  readonly #calls = new Map<string, ToolCall>();
  #addedLength = 0;
  #hasRemoved = false;

  constructor(messages: readonly Message[]) {
    this.#messages = new Map(messages.map((message) => [message.id, { ...message }]));
    for (const message of messages) {
      if (message.role === 'tool') this.#calls.delete(message.toolCallId);
      if (message.role === 'assistant') {
        for (const call of message.toolCalls ?? []) this.#calls.set(call.id, call);
      }
    }
  }

  get openCalls(): readonly string[] {
    return [...this.#calls.keys()];
  }

  /** Set if the client has messages that no longer count. */
  get snapshot(): Message[] | undefined {
    return this.#hasRemoved && this.#addedLength <= addedLengthMax ? [...this.#messages.values()] : undefined;
  }

  /** The texts of the agent itself since the user's latest message. */
  listReplies(): string[] {
    const all = [...this.#messages.values()];
    return all
      .slice(all.findLastIndex(({ role }) => role === 'user') + 1)
      .flatMap((message) =>
        message.role === 'assistant' && !message.subagentRunId ? (message.content ?? '') : [],
      );
  }

  apply(event: Event): void {
    const owner =
      'subagentRunId' in event && event.subagentRunId ? { subagentRunId: event.subagentRunId } : {};

    switch (event.type) {
      case EventType.TEXT_MESSAGE_CONTENT: {
        const { messageId: id, delta } = event;
        const known = this.#messages.get(id);
        const before = known?.role === 'assistant' ? (known.content ?? '') : '';
        return this.#put({ id, role: 'assistant', content: before + delta, ...owner }, delta);
      }
      case EventType.TEXT_MESSAGE_END:
        if (!event.metadata?.isVoid) return;
        this.#hasRemoved = true;
        return void this.#messages.delete(event.messageId);
      case EventType.TOOL_CALL_START: {
        const { toolCallId: id, toolCallName: name } = event;
        const call: ToolCall = { id, type: 'function', function: { name, arguments: '' } };
        this.#calls.set(id, call);
        return this.#put({ id, role: 'assistant', toolCalls: [call], ...owner }, name);
      }
      case EventType.TOOL_CALL_ARGS: {
        const call = this.#calls.get(event.toolCallId);
        if (call !== undefined && this.#fits(event.delta)) call.function.arguments += event.delta;
        return;
      }
      case EventType.TOOL_CALL_RESULT: {
        const { messageId: id, toolCallId, content } = event;
        this.#calls.delete(toolCallId);
        return this.#put({ id, role: 'tool', toolCallId, content, ...owner }, String(content));
      }
    }
  }

  #put(message: Message, added: string): void {
    if (this.#fits(added)) this.#messages.set(message.id, message);
  }

  #fits(added: string): boolean {
    this.#addedLength += added.length;
    return this.#addedLength <= addedLengthMax;
  }
}
