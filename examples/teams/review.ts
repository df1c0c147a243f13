// A reviewer that nobody has asked finds a flaw while the coder still works, and the coder starts again.
import { defineAgent, defineSkill, defineTopic } from 'ampmesh';
import * as z from 'zod';

const note = z.object({ task: z.string(), text: z.string() });
const approaches = defineTopic('approaches', note);
const concerns = defineTopic('concerns', note);
const code = defineSkill({ name: 'code', description: 'Writes code' });

// A topic belongs to the agent and not to one call, so each task has its own entry.
const interrupts = new Map<string, (advice: string) => void>();

export const coder = defineAgent({
  name: 'coder',
  topics: [concerns.handle(({ task, text }) => interrupts.get(task)?.(text))],
  skills: [
    code.handle(async (task, self) => {
      for (let approach = 'MD5'; ;) {
        const concern = new Promise<string>((resolve) => interrupts.set(task, resolve));
        await self.publish(approaches, { task, text: approach });
        const advice = await Promise.race([concern, self.sleep(3_000)]); // The sleep stands for the work.
        interrupts.delete(task);
        if (advice === undefined) return `${task} with ${approach}`;

        self.log(`drops ${approach}`);
        approach = advice;
      }
    }),
  ],
});

export const reviewer = defineAgent({
  name: 'reviewer',
  topics: [
    approaches.handle(async ({ task, text }, self) => {
      if (task === 'login' && text === 'MD5') await self.publish(concerns, { task, text: 'bcrypt' });
    }),
  ],
});

export const manager = defineAgent({
  name: 'manager',
  async onStart(self) {
    const results = await Promise.all(['login', 'checksum'].map((task) => self.call(code, task)));
    self.log(results.join(', '));
  },
});
