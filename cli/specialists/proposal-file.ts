/** What `agent serve --propose` remembers across restarts, for one folder. */
import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import * as z from 'zod';
import { homeFolder } from '../../node/local/home-folder.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { AmpError } from '../../protocol/errors.ts';
import { readLine } from '../../protocol/raft/index.ts';

const specialistSchema = z.object({
  name: z.string(),
  requests: z.array(z.string()).readonly(),
  trial: z.string(),
  state: z.enum(['proposed', 'running', 'ended']),
  /** The specialist's latest work or decision, in Unix ms. */
  at: z.number(),
});
export type Specialist = z.infer<typeof specialistSchema>;

const fileSchema = z.object({
  format: z.literal(1),
  unmet: z.array(z.object({ request: z.string(), at: z.number() })),
  specialists: z.array(specialistSchema),
});

/** How long a request counts, and how long a refused subject is not proposed again. */
const keptMs = 30 * 86_400_000;
const unmetMax = 1_000;

/** @throws AmpError AMP-1502 if the file is damaged */
export function openProposalFile(folder: string) {
  const path = homeFolder('supply-1', `proposals-${hash('sha256', resolve(folder))}.json`);
  const empty: z.infer<typeof fileSchema> = { format: 1, unmet: [], specialists: [] };
  const state = existsSync(path) ? readLine(fileSchema, readFileSync(path, 'utf8')) : empty;
  if (state === undefined) {
    throw new AmpError('AMP-1502', `${path} is damaged. Delete it to count the requests anew.`);
  }

  return {
    state,
    save(): void {
      const isRecent = ({ at }: { readonly at: number }) => at > Date.now() - keptMs;
      state.unmet = state.unmet.filter(isRecent).slice(-unmetMax);
      state.specialists = state.specialists.filter(
        (specialist) => specialist.state !== 'ended' || isRecent(specialist),
      );
      writePrivateFile(path, JSON.stringify(state));
    },
  };
}
