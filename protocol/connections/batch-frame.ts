/** An agent may send several messages in one WebSocket frame. Its node then wakes once, and stores them in one commit. */

/** The record separator of RFC 7464. JSON allows it only as an escape sequence. */
export const batchSeparator = '\x1e';
export const batchMessagesMax = 64;
