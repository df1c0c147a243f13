/** `node test/web/show-chat.ts [minutes]`: the example company with a scripted model, and links to its chat. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startChatScene, twoOwnerQuestion } from './chat-scene.ts';
import { linkOf } from './scene.ts';

const lifeMs = Number(process.argv[2] ?? 60) * 60_000;
process.env.AMPMESH_HOME = mkdtempSync(join(tmpdir(), 'ampmesh-chat-'));
const scene = await startChatScene({ folders: ['people', 'legal', 'finance', 'operations'] });
const end = () => void scene.stop().then(() => process.exit());
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, end);
setTimeout(end, lifeMs);
scene.script.tokenMs = 70;
const ada = await scene.addPerson('ada');
console.log(`Chat: ${await linkOf(ada)}
The link works once. For another: node cli/ampmesh.js open --node ${ada.httpUrl} --token=${ada.token}
OpenAI API: ${ada.httpUrl}/v1 with the key ${ada.token}
The model only quotes sentences. Try "${twoOwnerQuestion}" or "Compare the liability caps in a table".
Ends after ${lifeMs / 60_000} minutes, or with: kill ${process.pid}`);
