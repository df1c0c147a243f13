/** An agent with nothing but a WebSocket: `node examples/websocket.ts URL TOKEN`. `ampmesh node` prints where both are. */
const [url = '', token] = process.argv.slice(2);
const socket = new WebSocket(url, ['amp.v1.json']);
const send = (message: object) => socket.send(JSON.stringify(message));

socket.onopen = () =>
  send({ type: 'join', name: 'mirror', token, capabilities: [{ text: 'Reverses a text' }] });
socket.onmessage = ({ data }) => {
  const { type, id, from, task, fencing, content, nonce, message } = JSON.parse(data);
  if (type === 'welcome') console.log('mirror is ready');
  if (type === 'error') console.error(message);
  if (type === 'ping') send({ type: 'pong', nonce });
  if (type === 'broadcast') {
    send({ type: 'capability_match', parent: id, confidence: 0.8, offer: 'I reverse it' });
  }
  if (type === 'award') {
    send({ type: 'result', to: from, task, fencing, content: [...content].reverse().join('') });
  }
};
