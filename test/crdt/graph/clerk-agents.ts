/** Agents that pass a claim from call to call. A service runs this file, so the marker is not written out here. */
import { defineAgent, defineSkill } from '../../../client.ts';

export const marker = ['zq', 'debt'].join('');

const declare = (name: string) =>
  defineSkill({ name, description: `Does the step ${name}`, state: { name } });
export const note = declare('note');
export const remind = declare('remind');
export const report = declare('report');
const read = declare('read');
const send = declare('send');
const file = declare('file');
const confirm = declare('confirm');

export const clerk = defineAgent({
  name: 'clerk',
  skills: [
    note.handle((_, self) => self.graph.claim(`Ida owes money ${marker}`, { subject: 'ida' })),
    read.handle(async (_, self) => (await self.graph.query({ subject: 'ida' }))[0]!.text),
    report.handle(async (_, self) => `Report: ${await self.call(read, '', { key: 'ida' })}`),
    remind.handle(async (_, self) => {
      const { text } = (await self.graph.query({ subject: 'ida' }))[0]!;
      await self.submit(send, text, { key: 'ida', idempotencyKey: 'submitted' });
      await self.submit(send, text, { key: 'ida' });
      await self.call(send, text, { key: 'ida', idempotencyKey: 'awaited' });
      await self.call(send, text.repeat(2_000), { key: 'ida' });
      return self.submit(confirm, text, { key: 'ida' });
    }),
  ],
});

export const mailer = defineAgent({
  name: 'mailer',
  skills: [
    send.handle((text, self) => self.call(file, text.slice(-12), { key: 'ida' })),
    file.handle(() => 'filed'),
    confirm.handle(async (text, self) => {
      await self.approval('Send the reminder?');
      await self.call(file, text, { key: 'ida' });
      return text;
    }),
  ],
});
