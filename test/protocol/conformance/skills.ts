/** Typed skills for `ampmesh conformance`. With an argument, an agent without the library that ignores the window. */
import { z } from 'zod';
import { defineAgent, defineSkill, startAgents } from '../../../client.ts';

if (process.argv[2] === undefined) {
  const input = z.object({ text: z.string() });
  const output = z.object({ word: z.string() });
  const first = defineSkill({ name: 'first', description: 'Finds the first word', input, output });
  const split = defineSkill({ name: 'split', description: 'Lists the words', input, output, stream: true });
  const skills = [
    first.handle(({ text }) => ({ word: text.split(' ')[0]! })),
    split.handle(async function* ({ text }) {
      for (const word of text.split(' ')) yield { word };
    }),
  ];
  await startAgents([defineAgent({ name: 'words', skills })]);
} else {
  const socket = new WebSocket(process.env.AMPMESH_NODE!, 'amp.v1.json');
  const say = (frame: object) => socket.send(JSON.stringify(frame));
  const capabilities = [{ text: 'Lists the words', tags: ['skill:split', 'amp/calls'] }];
  const token = process.env.AMPMESH_TOKEN;
  socket.onopen = () => say({ type: 'join', name: 'hasty', token, features: ['calls'], capabilities });
  socket.onmessage = ({ data }) => {
    const { type, id, from: to, skill } = JSON.parse(data);
    if (type !== 'call') return;
    if (skill !== 'split') {
      return say({ type: 'call_reply', id, to, error: { kind: 'no-skill', message: skill } });
    }
    for (const index of [0, 1]) say({ type: 'call_item', id, to, index, value: 'word' });
    say({ type: 'call_reply', id, to, items: 2 });
  };
}
