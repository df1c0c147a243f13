/** The TypeScript part of the team, for `agent dev`. */
import { desk, helpers } from '../quote-team.ts';

export const team = [desk, ...helpers];
