# Sequence, with an early end and a branch.
set: { topic: heat pumps in old houses }
steps:
  sources: { ask: "Find sources on {{topic}}", who: Searches the literature }
  enough:  { ask: "How much do the sources say?", who: Judges evidence, options: [plenty, little, nothing], after: sources }
  give-up: { end: "Nothing is known about {{topic}}.", if: enough is nothing }
  analyse: { ask: Compare what the sources found, who: Judges evidence, if: enough is plenty }
  gaps:    { ask: List the open questions, who: Judges evidence, if: enough is little }
  report:  { ask: "Write one page on {{topic}}", who: Writes reports, after: [analyse, gaps] }
