import { RandomStream } from '../../../sim/clock/random.ts';
import { agreementModel } from '../../../sim/consensus/agreement-model.ts';
import { exactly, type Replication } from './replication.ts';

const servers = 5;
const electionsPerSeed = 200;

/** Replicates that Raft's leader election tolerates crashes, but not a single server that votes twice. */
export const crashElection: Replication = {
  id: 'crash-election',
  title:
    'Raft elects at most one leader per term if servers only crash; one Byzantine server breaks Raft but not BFT consensus',
  citation:
    'Ongaro and Ousterhout 2014, In search of an understandable consensus algorithm, section 5.2; Lamport, Shostak and Pease 1982',
  mechanism:
    'five servers run Raft’s leader election (randomised timeouts, one vote per term, heartbeats), and up to two of them crash; ' +
    'in a second case, one server grants every vote request; for comparison, the production BFT state machine runs with one Byzantine member of four',
  inputs: {
    servers,
    electionTimeoutMs: '150 to 300',
    messageMs: '5 to 60 (chosen here)',
    elections: `${electionsPerSeed} per seed`,
  },
  confirmed:
    'The rules and timeouts are taken from common citations of the paper. The Byzantine server is an addition, because the paper excludes Byzantine faults.',
  seedCount: 10,
  figures: [
    {
      name: 'twoLeadersCrash',
      about: 'elections with two leaders in one term, when servers only crash',
      band: exactly(0),
      why: 'Election Safety, section 5.2',
    },
    {
      name: 'electedCrash',
      about: 'share of elections with a leader within 5 s of virtual time, when servers only crash',
      band: { low: 0.99, high: 1 },
      why: 'a majority of servers is running, and split votes rarely repeat for long',
    },
    {
      name: 'twoLeadersLiar',
      about: 'elections per seed with two leaders in one term, when one server votes twice',
      band: { low: 1, high: electionsPerSeed },
      why: 'two majorities of five servers may share only one server; if that server votes twice, both candidates win',
    },
    {
      name: 'agreementBroken',
      about: 'runs of BFT consensus with one Byzantine member of four that violated safety or liveness',
      band: exactly(0),
      why: 'n = 3f + 1',
    },
  ],
  measure(seed) {
    const random = RandomStream.fromSeed(seed).split('election');
    const counted = { twoLeadersCrash: 0, electedCrash: 0, twoLeadersLiar: 0 };
    for (let i = 0; i < electionsPerSeed; i++) {
      const crash = elect(random.split('crash', i), false);
      if (crash.hasTwoLeaders) counted.twoLeadersCrash++;
      if (crash.hasLeader) counted.electedCrash++;
      if (elect(random.split('byzantine', i), true).hasTwoLeaders) counted.twoLeadersLiar++;
    }
    const settings = { members: 4, byzantineShare: 0.25, splitDelays: 100, timeoutDelays: 2000 };
    const { metrics } = agreementModel.run(settings, seed);
    return {
      ...counted,
      electedCrash: counted.electedCrash / electionsPerSeed,
      agreementBroken: metrics.safety === 1 && metrics.liveness === 1 ? 0 : 1,
    };
  },
};

interface Server {
  term: number;
  votedFor: number;
  role: 'follower' | 'candidate' | 'leader' | 'down';
  votes: Set<number>;
  timeoutAt: number;
}

type MailItem = { readonly at: number; readonly from: number; readonly to: number; readonly term: number } & {
  readonly type: 'ask' | 'grant' | 'heartbeat';
};

/** Simulates leader elections, including those after a crash. All logs are equal, so any server can win. */
function elect(random: RandomStream, hasAttacker: boolean): { hasLeader: boolean; hasTwoLeaders: boolean } {
  const wait = () => 150 + random.unit() * 150;
  const all: Server[] = Array.from({ length: servers }, () => ({
    term: 0,
    votedFor: -1,
    role: 'follower',
    votes: new Set<number>(),
    timeoutAt: wait(),
  }));
  const attacker = hasAttacker ? 1 : -1;
  const crashes = hasAttacker
    ? []
    : [0, 1].slice(random.below(3)).map((server) => ({ server, at: random.unit() * 1500 }));
  const leaders = new Map<number, Set<number>>();
  const messages: MailItem[] = [];
  const send = (nowMs: number, from: number, to: number, type: MailItem['type'], term: number) =>
    messages.push({ at: nowMs + 5 + random.unit() * 55, from, to, type, term });
  const tell = (nowMs: number, from: number, type: MailItem['type'], term: number) => {
    for (let to = 0; to < servers; to++) if (to !== from) send(nowMs, from, to, type, term);
  };
  const follow = (server: Server, term: number) => {
    if (term <= server.term) return;
    server.term = term;
    server.votedFor = -1;
    if (server.role !== 'down') server.role = 'follower';
  };
  const stand = (nowMs: number, id: number) => {
    const server = all[id]!;
    server.term++;
    server.role = 'candidate';
    server.votedFor = id;
    server.votes = new Set([id]);
    server.timeoutAt = nowMs + wait();
    tell(nowMs, id, 'ask', server.term);
  };
  const take = (message: MailItem) => {
    const { at, from, to, term, type } = message;
    const server = all[to]!;
    if (server.role === 'down') return;
    follow(server, term);
    if (term < server.term && to !== attacker) return;
    if (type === 'ask' && (to === attacker || server.votedFor === -1 || server.votedFor === from)) {
      server.votedFor = from;
      server.timeoutAt = at + wait();
      send(at, to, from, 'grant', term);
    }
    if (type === 'heartbeat') server.timeoutAt = at + wait();
    if (type !== 'grant' || server.role !== 'candidate' || term !== server.term) return;
    server.votes.add(from);
    if (2 * server.votes.size <= servers) return;
    server.role = 'leader';
    server.timeoutAt = at;
    leaders.set(term, (leaders.get(term) ?? new Set()).add(to));
  };
  for (let nowMs = 0; nowMs < 5000; nowMs++) {
    for (const { server, at } of crashes) if (nowMs >= at) all[server]!.role = 'down';
    for (let i = messages.length - 1; i >= 0; i--) {
      if (messages[i]!.at <= nowMs) take(messages.splice(i, 1)[0]!);
    }
    all.forEach((server, id) => {
      if (server.role === 'down' || server.timeoutAt > nowMs) return;
      if (server.role !== 'leader') stand(nowMs, id);
      else {
        tell(nowMs, id, 'heartbeat', server.term);
        server.timeoutAt = nowMs + 50;
      }
    });
    // Stop after two seconds if there is a leader, because nothing changes after that.
    if (all.some(({ role }) => role === 'leader') && nowMs > 2000) break;
  }
  return { hasLeader: leaders.size > 0, hasTwoLeaders: [...leaders.values()].some(({ size }) => size > 1) };
}
