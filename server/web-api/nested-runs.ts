/** Sums up a call's AG-UI events: the agents that work for it, each with its text and its tools. */
import type { RunEvent } from '../../client/define/index.ts';
import type { NestedRun } from './browser/api-types.ts';

/** The page reads the whole list each second. It says when one of these has been reached. */
const shownMax = { runs: 200, chars: 4_000, tools: 20 } as const;

export function applyRunEvent(runs: readonly NestedRun[], event: RunEvent): readonly NestedRun[] {
  const { subagentRunId: id } = event;
  if (event.type !== 'SUBAGENT_STARTED') {
    return runs.map((run) => (run.id === id ? advance(run, event) : run));
  }

  const { name, parentSubagentRunId: parent } = event;
  if (runs.length < shownMax.runs) {
    return [...runs, { id, name, parent, state: 'running', text: '', tools: [] }];
  }
  return runs.with(0, { ...runs[0]!, isCut: true });
}

function advance(run: NestedRun, event: RunEvent): NestedRun {
  switch (event.type) {
    case 'SUBAGENT_FINISHED':
      return { ...run, state: 'done' };
    case 'SUBAGENT_ERROR':
      return { ...run, state: 'failed', error: event.message };
    case 'TEXT_MESSAGE_START':
      return { ...run, text: '' };
    case 'TEXT_MESSAGE_CONTENT':
      return run.text.length < shownMax.chars
        ? { ...run, text: run.text + event.delta }
        : { ...run, isCut: true };
    case 'TEXT_MESSAGE_END':
      return event.metadata?.isVoid ? { ...run, text: '' } : run;
    case 'TOOL_CALL_START':
      return run.tools.length < shownMax.tools
        ? { ...run, tools: [...run.tools, event.toolCallName] }
        : { ...run, isCut: true };
    default:
      return run;
  }
}
