/**
 * The scenarios that both clients play. The agents `lead`, `best` and `next` have a machine each. `best` bids 0.9 and
 * `next` bids 0.6. Work takes 3 s, and a ballot 2 s.
 */

export interface Row {
  readonly name: string;
  /** The methods that `lead` uses in turn. `player.ts` and `player.py` have a function for each. */
  readonly uses: readonly string[];
  /** What the results, joined by spaces, must match. Otherwise both clients could be wrong in the same way. */
  readonly expected: RegExp;
  /** Hits the machine of `best`, one second after the first use has begun. */
  readonly fault?: 'crash' | 'freeze' | 'cut';
  /** @default until the end */
  readonly faultSeconds?: number;
  /** What the skill and the ballots of `best` do. It then also declines broadcasts. */
  readonly sickness?: 'fails' | 'hangs';
  /** Work and ballots take 25 times as long, in `think`. Bids and offers then take 25 s. */
  readonly isThinking?: boolean;
  readonly hasSideEffects?: boolean;
  /** The time that both bidders promise. */
  readonly promisedSeconds?: number;
  readonly inputChars?: number;
  /** The addressee of calls. */
  readonly to?: string;
  /** Puts `best` on the machine of `lead`, so that calls prefer it. Among equal replicas, a client draws lots. */
  readonly isNear?: boolean;
  readonly rule?: 'majority' | 'byzantine';
}

const times = (count: number, use: string) => Array<string>(count).fill(use);

const calls: readonly Row[] = [
  { name: 'a call', uses: ['call'], to: 'best', expected: /^best$/ },
  { name: 'a call of 300 kB', uses: ['call'], to: 'best', inputChars: 300_000, expected: /^best$/ },
  { name: 'a call to nobody', uses: ['call'], to: 'nobody', expected: /^AMP-1406$/ },
  { name: 'a call whose worker freezes', uses: ['call'], to: 'best', fault: 'freeze', expected: /^AMP-/ },
  {
    name: 'a call with side effects whose worker crashes',
    uses: ['call'],
    to: 'best',
    hasSideEffects: true,
    fault: 'crash',
    expected: /^AMP-/,
  },
  {
    name: 'a call across a cut of 8 s',
    uses: ['call'],
    to: 'best',
    fault: 'cut',
    faultSeconds: 8,
    expected: /^best$/,
  },
  {
    name: 'calls beside a failing replica',
    uses: times(8, 'call'),
    isNear: true,
    sickness: 'fails',
    expected: /^AMP-.* next/,
  },
  {
    name: 'calls beside a hanging replica',
    uses: times(4, 'call'),
    isNear: true,
    sickness: 'hangs',
    expected: /next/,
  },
  { name: 'two calls at once', uses: ['callTwice'], expected: /^best,next$/ },
  {
    name: 'two calls whose one worker freezes',
    uses: times(3, 'callTwice'),
    fault: 'freeze',
    expected: /^(next,next ?){3}$/,
  },
  {
    name: 'two calls with side effects whose one worker stalls for 8 s',
    uses: ['callTwice'],
    hasSideEffects: true,
    fault: 'freeze',
    faultSeconds: 8,
    expected: /^best,next$/,
  },
  { name: 'a map', uses: ['map'], isNear: true, expected: /^best,best,best$/ },
  {
    name: 'a map beside a failing replica',
    uses: ['map'],
    isNear: true,
    sickness: 'fails',
    expected: /^AMP-\d+,.*,.*$/,
  },
  { name: 'a stream', uses: ['stream'], expected: /^1,2,3$/ },
  { name: 'a stream whose worker crashes', uses: ['stream'], fault: 'crash', expected: /^AMP-/ },
];

const coalitions: readonly Row[] = [
  { name: 'a coalition', uses: times(2, 'formCoalition'), expected: /^best best$/ },
  { name: 'rated coalitions', uses: times(5, 'rate'), expected: /^best( best)*( next){2,}$/ },
  { name: 'a coalition of 300 kB', uses: ['formCoalition'], inputChars: 300_000, expected: /^best$/ },
  { name: 'a coalition whose winner freezes', uses: ['formCoalition'], fault: 'freeze', expected: /^next$/ },
  { name: 'a coalition whose winner crashes', uses: ['formCoalition'], fault: 'crash', expected: /^next$/ },
  {
    name: 'a coalition with side effects whose winner crashes',
    uses: ['formCoalition'],
    hasSideEffects: true,
    fault: 'crash',
    expected: /^next$/,
  },
  {
    name: 'a coalition with side effects whose winner stalls for 14 s',
    uses: ['formCoalition'],
    hasSideEffects: true,
    fault: 'freeze',
    faultSeconds: 14,
    expected: /^best$/,
  },
  {
    name: 'a coalition with side effects across a cut of 14 s',
    uses: ['formCoalition'],
    hasSideEffects: true,
    fault: 'cut',
    faultSeconds: 14,
    expected: /^best$/,
  },
  {
    name: 'coalitions beside a failing bidder',
    uses: times(20, 'formCoalition'),
    sickness: 'fails',
    expected: /^(next ?){20}$/,
  },
  {
    name: 'coalitions beside a hanging bidder',
    uses: times(8, 'formCoalition'),
    sickness: 'hangs',
    expected: /( next){7}$/,
  },
  {
    name: 'a coalition whose winner breaks its promise',
    uses: ['formCoalition'],
    sickness: 'hangs',
    promisedSeconds: 5,
    expected: /^next$/,
  },
];

const votes: readonly Row[] = [
  { name: 'a vote', uses: ['decide'], expected: /^yes:best,lead,next$/ },
  { name: 'a byzantine vote', uses: ['decide'], rule: 'byzantine', expected: /^yes:/ },
  {
    name: 'votes whose voter freezes',
    uses: times(3, 'decide'),
    fault: 'freeze',
    expected: /^(yes:lead,next ?){3}$/,
  },
  {
    name: 'votes whose voter crashes',
    uses: times(3, 'decide'),
    fault: 'crash',
    expected: /^(yes:lead,next ?){3}$/,
  },
  {
    name: 'votes whose voter hangs',
    uses: times(2, 'decide'),
    sickness: 'hangs',
    expected: /^(yes:lead,next ?){2}$/,
  },
  {
    name: 'a byzantine vote across a cut',
    uses: ['decide'],
    rule: 'byzantine',
    fault: 'cut',
    expected: /^undecided/,
  },
];

const knowledge: readonly Row[] = [
  { name: 'a claim becomes a fact', uses: ['graph.claim', 'sleep', 'graph.query'], expected: /fact$/ },
  {
    name: 'a claim whose judge is frozen for 14 s',
    uses: ['sleep', 'graph.claim', 'sleep', 'graph.query', 'sleep', 'sleep', 'graph.query'],
    fault: 'freeze',
    faultSeconds: 14,
    expected: /hypothesis .* fact$/,
  },
  {
    name: 'a claim is retracted',
    uses: ['graph.claim', 'sleep', 'graph.retract', 'graph.query'],
    expected: /done (retracted)?$/,
  },
  {
    name: 'a claim is erased',
    uses: ['graph.claim', 'sleep', 'graph.erase', 'graph.query'],
    expected: /done (retracted)?$/,
  },
  {
    name: 'a belief changes and ends',
    uses: [
      'graph.set',
      'sleep',
      'graph.get',
      'graph.set',
      'sleep',
      'graph.get',
      'graph.relate',
      'graph.retract',
      'sleep',
      'graph.get',
    ],
    expected: /1:fact:3 .* 2:fact:3 r .* nothing$/,
  },
  { name: 'an author attests its own claim', uses: ['graph.claim', 'graph.attest'], expected: /AMP-/ },
  {
    name: 'traces add up',
    uses: ['traces.deposit', 'sleep', 'traces.deposit', 'traces.sense'],
    expected: /dock\/1=4$/,
  },
  {
    name: 'a trace crosses a cut of 14 s',
    uses: ['sleep', 'traces.deposit', ...times(3, 'sleep'), 'traces.sense'],
    fault: 'cut',
    faultSeconds: 14,
    expected: /dock\/1=2$/,
  },
];

const messaging: readonly Row[] = [
  { name: 'a broadcast that one agent declines', uses: ['broadcast'], sickness: 'fails', expected: /^next$/ },
  {
    name: 'a broadcast beside a frozen agent',
    uses: ['sleep', 'broadcast'],
    fault: 'freeze',
    expected: / next$/,
  },
  {
    name: 'a search, a broadcast and a topic',
    uses: ['find', 'broadcast', 'publish'],
    expected: /^best,next best,next done$/,
  },
  {
    name: 'a search and a broadcast after a crash',
    uses: [...times(5, 'sleep'), 'find', 'broadcast'],
    fault: 'crash',
    expected: / next next$/,
  },
];

const thinking: readonly Row[] = [
  {
    name: 'thinkers offer, bid and work',
    uses: ['think', 'sleep', 'broadcast', 'formCoalition'],
    isThinking: true,
    expected: / best,next best$/,
  },
  { name: 'thinkers vote', uses: ['decide'], isThinking: true, expected: /^yes:best,lead,next$/ },
];

const requests: readonly Row[] = [
  { name: 'a worker shows a text to its user, and asks', uses: ['askUser'], expected: /^12A:One moment$/ },
  { name: 'a question whose asker crashes', uses: ['askUser'], fault: 'crash', expected: /^AMP-/ },
];

export const rows = [...requests, ...thinking, ...calls, ...coalitions, ...votes, ...knowledge, ...messaging];

/** The members of either client that need no row, by the reason. Python's names are written in camel case. */
export const withoutRow = {
  'describes or controls the agent itself': [
    'name',
    'did',
    'signal',
    'agent',
    'log',
    'measure',
    'count',
    'sample',
    'run',
    'serve',
    'start',
    'stop',
    'drain',
    'scope',
  ],
  'registers a handler': ['skill', 'source', 'can', 'contributes', 'serves', 'votes', 'on'],
  'needs real nodes': [
    'sources',
    'runs',
    'documents',
    'search',
    'ask',
    'meshTool',
    'board',
    'llm',
    'modelClient',
    'fetch',
  ],
  'belongs to durable runs, which have their own tests in both languages': [
    'submit',
    'step',
    'streamStep',
    'approval',
    'tool',
  ],
  'is in the lower client in TypeScript': ['memory', 'queue', 'discover', 'send', 'watchLiveness'],
};
