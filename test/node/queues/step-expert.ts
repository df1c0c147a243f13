/** An expert whose part takes steps, with a checkpoint after each. */
import { type Expert, withCheckpoints } from '../../../client.ts';

export const stepCapability = [{ text: 'Counts sheep slowly' }];

/** `step` answers with what it adds to the part's text, which begins with the attached file. */
export function stepExpert(
  part: string,
  stepCount: number,
  step: (at: number) => string | Promise<string>,
): Expert {
  return {
    judge: () => ({
      confidence: 0.9,
      offer: `I count the ${part}`,
      provides: [{ id: part, text: `the ${part}` }],
    }),
    contribute(now) {
      if (now.standing.some(({ meets }) => meets.includes(part))) return [];
      return withCheckpoints<readonly string[]>(now, part, async (kept) => {
        for (let at = kept.state?.length ?? 0; at < stepCount; at++) {
          const added = await step(at);
          now.signal.throwIfAborted();
          now.spend({ tokens: 10 });
          await kept.checkpoint([...(kept.state ?? []), added]);
        }
        const [file] = now.view.files;
        const given = file === undefined ? '' : new TextDecoder().decode(await now.read(file));
        const content = `${given}The ${part} were counted: ${kept.state!.join(' ')}`;
        const attachments = [await now.keep(`${part}.txt`, 'text/plain', new TextEncoder().encode(content))];
        return [{ type: 'proposal', content, meets: [part], attachments }];
      });
    },
  };
}
