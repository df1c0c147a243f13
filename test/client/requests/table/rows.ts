/** What becomes of a request's questions, user and events. Both clients play every row, as callers and as workers. */
import { eventRows } from './event-rows.ts';
import { questionRows } from './question-rows.ts';
import { userRows } from './user-rows.ts';

export const rows = [...questionRows, ...userRows, ...eventRows];
