/** A web page as an agent: it draws each task's text on a canvas, and answers with the picture. */
import { connectAgent, fromStorage, offerForAsks, serveWork } from '../../client.ts';

const form = document.querySelector('form')!;
const status = document.querySelector('p')!;
const canvas = document.querySelector('canvas')!;

form.addEventListener('submit', (event) => {
  event.preventDefault();
  form.hidden = true;
  const fields = new FormData(form);
  join(String(fields.get('url')), String(fields.get('token'))).catch(showFailure);
});

async function join(url: string, token: string): Promise<void> {
  // By this it is the same agent after a reload, and goes on with its tasks.
  const store = fromStorage(localStorage, 'sign-painter');
  const capabilities = [{ text: 'Draws a sign with a text on it' }];
  const agent = await connectAgent({
    nodes: [{ url, token }],
    name: 'sign-painter',
    capabilities,
    store,
    reachMs: 3_000,
  });
  status.textContent = `Joined as ${agent.did}`;
  agent.on('lost', showFailure);
  offerForAsks(agent);
  serveWork(
    agent,
    {
      async work({ content, note }) {
        note({ attachments: [await agent.blobs.put('sign.png', 'image/png', await draw(String(content)))] });
        return 'Here is the sign: ![sign](sign.png)';
      },
    },
    { store },
  );
}

async function draw(text: string): Promise<Uint8Array> {
  const pen = canvas.getContext('2d')!;
  pen.reset();
  pen.font = '48px sans-serif';
  pen.fillText(text, 20, 76, canvas.width - 40);
  const picture = await new Promise<Blob | null>((resolve) => canvas.toBlob(resolve));
  return new Uint8Array(await picture!.arrayBuffer());
}

function showFailure({ message }: Error): void {
  form.hidden = false;
  // A browser does not tell a page why a socket was refused.
  const hint = message.includes('AMP-1503') ? ` The node needs --origins ${location.origin}.` : '';
  status.textContent = message + hint;
}
