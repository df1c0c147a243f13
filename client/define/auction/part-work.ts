/** Gives the handler of a part what a team's member has: nested teams and the space. */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import type { TextConsent } from '../../calls/index.ts';
import type { Agent } from '../../connection/index.ts';
import { expectSpace, type JoinedSpace, type Work } from '../../patterns/index.ts';
import { formInside } from '../lower/index.ts';
import type { SkillRunner } from '../serving/run-skill.ts';

interface PartTerms {
  readonly coalition: string;
  readonly from: Did;
  readonly consent?: TextConsent | undefined;
}

/** Returns a function that runs a part's handler through `run`, with these additions to its `work`. */
export function createPartRunner(agent: Agent) {
  /** The skills whose handlers have read `work.space`. */
  const spaceUsers = new Set<SkillRunner>();

  return async function runPart(
    { coalition, from, consent }: PartTerms,
    runner: SkillRunner,
    base: Work,
    run: (work: Work, prepare: () => Promise<void> | undefined) => Promise<unknown>,
  ): Promise<unknown> {
    const joinSpace = expectSpace(agent, coalition as MessageId, from, base.signal);
    let joined: JoinedSpace | undefined;

    function join(): JoinedSpace {
      spaceUsers.add(runner);
      joined ??= joinSpace();
      return joined;
    }

    /** Members and entries are read without `await`, so a handler that is likely to do so starts as a member. */
    const prepare = () => (spaceUsers.has(runner) || runner.needsSpace ? join().ready : undefined);

    const work: Work & Pick<PartTerms, 'coalition'> = {
      ...base,
      coalition,
      form: async (inner) => formInside(agent, base, inner),
      get space() {
        // The posts of other agents do not say whether they are private.
        consent?.withdraw();
        return join().space;
      },
    };
    try {
      return await run(work, prepare);
    } finally {
      joined?.space.forget();
    }
  };
}
