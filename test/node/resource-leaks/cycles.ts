/** The life cycles of the tests of wear. `cycle-agent.ts`, `cycle_agent.py` and `node-cycles.ts` play them. */

/** By name: N, how many run at once, and the outcome of each. */
export type Cycles = Record<string, readonly [count: number, atOnce: number, outcome: RegExp]>;

const ok = /^ok$/;
const timeout = /^AMP-1505$|^TimeoutError/;

export const ofAgents: Cycles = {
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

/** With an `AbortSignal.timeout` that does not fire in time, which only TypeScript has. */
export const withSignals: Cycles = {
  'call-in-time': [30, 16, ok],
  'stream-in-time': [30, 16, ok],
  'coalition-in-time': [20, 8, ok],
};

export const ofNodes: Cycles = {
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
  'model-unknown': [20, 20, /^404$/],
  mcp: [30, 8, /^200$/],
  'mcp-named': [20, 4, /^200$/],
  a2a: [20, 8, /^200$/],
  'a2a-dropped': [20, 8, /^200$/],
};

/** Each starts a process. */
export const ofProcesses: Cycles = {
  cli: [1, 1, ok],
  peer: [1, 1, ok],
};

export const ofDeployments: Cycles = { deploy: [1, 1, ok] };
