/** A thin agent for `ampmesh conformance`. The argument chooses a fault. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

const fault = process.argv[2];
let resume: string | undefined;

async function serve(): Promise<void> {
  const socket = new WebSocket(process.env.AMPMESH_NODE!, 'amp.v1.thin');
  const send = (frame: object) => socket.send(JSON.stringify(frame));
  const replies = new Map<string, (reply: { error?: object }) => void>();
  const cancelled = new Set<string>();

  async function bid(within: string): Promise<object> {
    if (fault === 'bids-late') return sleep(8_000, { value: 0.9 });

    const id = `think ${within}`;
    send({ type: 'call', id, method: 'think', within });
    const { error } = await new Promise<{ error?: object }>((resolve) => replies.set(id, resolve));
    if (error && fault !== 'overspends') return { error };
    return sleep(fault === undefined ? 4_000 : 0, { value: 0.9, spent: { tokens: 5 } });
  }

  async function answer(id: string, method: string): Promise<void> {
    const choice = fault === 'invents-option' ? 'maybe' : 'yes';
    const reply = await (method === 'onBid'
      ? bid(id)
      : sleep(50, { value: method === 'onBallot' ? choice : 'dry' }));
    if (!(cancelled.has(id) && fault === 'drops-cancelled')) send({ type: 'call_reply', id, ...reply });
  }

  socket.onopen = () => {
    const skills = [{ name: 'probe', description: 'Measures soil moisture' }];
    send({
      type: 'join',
      token: process.env.AMPMESH_TOKEN,
      name: 'rover',
      resume,
      skills,
      handlers: ['onBid', 'onBallot'],
    });
  };
  socket.onmessage = ({ data }) => {
    const frame = JSON.parse(data);
    if (frame.type === 'welcome' && fault !== 'forgets-identity') resume = frame.resume;
    if (frame.type === 'call') void answer(frame.id, frame.method);
    if (frame.type === 'call_reply') replies.get(frame.id)?.(frame);
    if (frame.type === 'call_cancel') cancelled.add(frame.id);
  };
  await once(socket, 'close');
}

for (;;) await serve();
