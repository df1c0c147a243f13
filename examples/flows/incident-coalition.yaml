# Open team: whoever can help finds the cause. The remedy is taken back if it does not help.
set: { alert: checkout fails for one customer in five }
steps:
  cause:  { team: "Find the cause in the server logs and the latency metrics: {{alert}}" }
  remedy: { ask: Apply the remedy, who: Operates deployments, after: cause, undo: Take the remedy back }
  health: { ask: "How is checkout now?", who: Probes endpoints, options: [healthy, failing], after: remedy }
  failed: { fail: The remedy did not help., if: health is failing }
  report: { ask: Write the post-mortem, who: Writes reports, if: health is healthy }
