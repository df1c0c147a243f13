/** After 4N life cycles and their expiry, each process has the timers and descriptors that it had after N, and little more memory. */
import { test } from 'vitest';
import { sentenceModels } from '../../node/adapters/embedders/index.ts';
import { fetchModelFiles } from '../../node/adapters/embedders/model-files.ts';
import { type Cycles, playCycles } from './play-cycles.ts';

const hourMs = 3_600_000;
/** Past `keepHistoryDays`. The later jumps let the sweeps run that the earlier ones have made due. */
const jumpsMs = [0.2, 48, 24 * 30, 2, 2].map((hours) => hours * hourMs);
const ok = /^ok$/;
const timeout = /^AMP-1505$|^TimeoutError/;

const ofAgents: Cycles = {
  visit: [30, 6, ok],
  'visit-serving': [20, 6, ok],
  call: [100, 16, ok],
  'call-large': [30, 4, ok],
  'call-fails': [30, 16, /^AMP-1407$/],
  'call-late': [30, 20, timeout],
  'call-cancelled': [30, 20, timeout],
  'call-nobody': [30, 20, /^AMP-1406$/],
  'stream-left': [30, 16, ok],
  'stream-fails': [30, 16, /^AMP-1407$/],
  coalition: [20, 8, ok],
  'coalition-fails': [20, 8, /^AMP-1407$/],
  'coalition-late': [20, 20, /^AMP-1407$/],
  'coalition-cancelled': [20, 20, timeout],
  vote: [20, 4, ok],
  'vote-late': [20, 20, ok],
  keyed: [20, 4, ok],
  set: [30, 1, ok],
};

const ofNodes: Cycles = {
  stranger: [200, 8, ok],
  'socket-refused': [100, 8, ok],
  thin: [30, 6, ok],
  http: [30, 16, /^200$/],
  'http-fails': [30, 16, /^422$/],
  'http-dropped': [30, 16, /^dropped$/],
  'http-stream-dropped': [30, 16, /^200$/],
  'http-unknown': [30, 60, /^404$/],
  tls: [30, 16, /^200$/],
  'tls-dropped': [30, 16, /^dropped$/],
  events: [30, 16, /^200$/],
  page: [15, 4, /^200$/],
  model: [20, 16, /^200$/],
  'model-stream': [20, 16, /^200$/],
  'model-stream-dropped': [20, 16, /^200$/],
  'model-dropped': [20, 16, /^dropped$/],
  mcp: [30, 8, /^200$/],
  'mcp-named': [20, 4, /^200$/],
  a2a: [20, 8, /^200$/],
  'a2a-dropped': [20, 8, /^200$/],
  cli: [1, 1, ok],
  peer: [1, 1, ok],
};

test('TypeScript agents, and every way into a node', () =>
  playCycles({ cycles: { ...ofAgents, ...ofNodes }, language: 'typescript', jumpsMs }));

test('Python agents, with the DHT index and the embedding model', async () => {
  const folder = await fetchModelFiles(sentenceModels.auto, { home: process.env.AMPMESH_HOME! });
  const settings = ['index=dht', 'embedder=auto', `embedderModelsFolder=${folder}`];
  await playCycles({ cycles: ofAgents, language: 'python', settings, jumpsMs });
});
