/** An agent without an LLM that serves the passages of one folder, as `ampmesh share` starts it. */

import type { AgentKind } from '../../host/agent-kind.ts';
import { runExpert } from '../../jobs/job/index.ts';
import { type Knowledge, serveFolder } from '../../sources/folder/serve-folder.ts';
import { createPassageExpert } from './passage-expert.ts';

export function createShareKind(name: string, knowledge: Knowledge): AgentKind {
  return {
    name,
    capabilities: [],
    // Topics are announced after joining, so a token that may only `ask` is refused only then.
    fatalErrors: ['no-right'],
    // Receive every request, because only a search of the documents shows whether the agent can help.
    threshold: 0,
    serve(seat) {
      const { source, stop } = serveFolder(seat, {
        ...knowledge,
        include: knowledge.include ?? [],
        isIncludeChosen: knowledge.include !== undefined,
      });
      const stopExpert = runExpert(seat.agent, createPassageExpert(seat.agent, source), {
        onProblem: seat.warn,
      });
      return () => {
        stopExpert();
        return stop();
      };
    },
  };
}
