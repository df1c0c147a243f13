/** What a message carries for its reader: its `content`, or the `query` of a request. */
export function contentOf(message: object): unknown {
  if ('content' in message) return message.content;
  return 'query' in message ? message.query : undefined;
}
