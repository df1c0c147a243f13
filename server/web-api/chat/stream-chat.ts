/** Sends a conversation as lines of JSON, and then each change of its running turn. */
import type { Response } from 'express';
import type { Observability } from '../../../node/observability/index.ts';
import type { ChatEvent, ChatTurn } from '../browser/chat-types.ts';
import { nameOfNode } from '../nodes.ts';
import type { PageViewer } from '../person.ts';

/** Proxies commonly close a response that is silent for 60 s. */
const keepAliveMs = 15_000;

export async function streamChat(
  observability: Observability,
  viewer: PageViewer,
  id: string,
  response: Response,
) {
  const { chats } = viewer.person!;
  const run = chats.running(id);
  const stored = await chats.listTurns(id);
  const head = chats.find(id);

  function show(turn: ChatTurn): ChatTurn {
    const participants = turn.answer?.participants.map((participant) => ({
      ...participant,
      machine: nameOfNode(observability, viewer, participant.machine),
    }));
    return participants === undefined ? turn : { ...turn, answer: { ...turn.answer!, participants } };
  }

  const write = (text: string) => response.writableEnded || response.write(`${text}\n`);
  const send = (event: ChatEvent) => write(JSON.stringify(event));
  response.writeHead(200, { 'content-type': 'application/x-ndjson', 'x-accel-buffering': 'no' });
  const isLive = run !== undefined && run.current().id === stored.at(-1)?.id;
  send({ chat: { ...head, turns: (isLive ? stored.with(-1, run.current()) : stored).map(show) } });
  if (isLive) {
    const timer = setInterval(() => write(''), keepAliveMs);
    const closed = new Promise<undefined>((resolve) => response.once('close', () => resolve(undefined)));
    run.events.on('event', send);
    const last = await Promise.race([run.ended, closed]);
    run.events.off('event', send);
    clearInterval(timer);
    if (last !== undefined) send({ turn: show(last) });
  }
  response.end();
}
