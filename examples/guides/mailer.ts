// A worker sends mails from a queue. One attempt fails, and the queue repeats it.
import { defineAgent } from 'ampmesh';

export const mailer = defineAgent({
  name: 'mailer',
  onStart(self) {
    self.agent.queue<string, string>('mails').serve((task) => {
      if (task.value === 'bo' && task.attempt === 1) throw new Error('The mail server is busy');
      return `Sent to ${task.value} in attempt ${task.attempt}`;
    });
  },
});

export const newsletter = defineAgent({
  name: 'newsletter',
  async onStart(self) {
    const queue = self.agent.queue<string, string>('mails');
    const ids = [await queue.add('ada'), await queue.add('bo')];
    for (const id of ids) self.log(await queue.result(id));
  },
});
