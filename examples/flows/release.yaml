# release.yaml            ampmesh flow run release.yaml --set version=1.4
steps:
  notes:   { ask: "Write release notes for {{version}}", who: Writes about software }
  check:   { review: notes, by: { count: 2, who: Knows this product }, until: accepted, rounds: 3 }
  approve: { person: "Publish {{version}}?", after: check }
  publish: { ask: Publish it, after: approve, undo: Withdraw the release }
