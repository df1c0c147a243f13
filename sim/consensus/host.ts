import type {
  ConsensusMachine,
  ConsensusMessage,
  Decision,
  Evidence,
  UndecidedLevel,
} from '../../protocol/consensus/index.ts';

/** One running machine. Twins are two of them with one member's key. */
export interface Host {
  readonly id: number;
  readonly member: number;
  readonly isHonest: boolean;
  readonly candidate: unknown;
  machine: ConsensusMachine;
  readonly rows: string[];
  readonly timers: Map<string, number>;
  isUp: boolean;
  wasStarted: boolean;
  decision: Decision | undefined;
  undecided: UndecidedLevel | undefined;
  /** The highest round it started. */
  round: number;
  readonly evidence: Evidence[];
  alarmCount: number;
  /** A liar's filter: whom its messages reach. */
  mayReach: (toHost: number, message: ConsensusMessage) => boolean;
  /** A liar's other filter: whom it listens to. */
  mayHear: (fromMember: number) => boolean;
}
