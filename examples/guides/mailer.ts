// A worker sends mails from a queue. A task's id keeps it from being added twice.
import { defineAgent } from 'ampmesh';

let sentCount = 0;

export const mailer = defineAgent({
  name: 'mailer',
  onStart(self) {
    self.agent.queue<string, string>('mails').serve((task) => {
      sentCount += 1;
      return `Mail ${sentCount} went to ${task.value}`;
    });
  },
});

export const newsletter = defineAgent({
  name: 'newsletter',
  async onStart(self) {
    const queue = self.agent.queue<string, string>('mails');

    for (const reader of ['ada', 'bo', 'ada']) {
      const id = await queue.add(reader, { id: `may-${reader}` });
      self.log(await queue.result(id));
    }
  },
});
