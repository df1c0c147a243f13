# Concurrent: four analyses at once, made into one; then three agents vote.
# One analyst may get all four: give it `budget: { callsAtOnce: 4 }`.
set: { product: electric bicycles }
steps:
  markets:
    ask: "Analyse the market for {{product}} in {{item}}"
    each: [Europe, America, Asia, Africa]
    who: Analyses markets
    merge: synthesis
    by: Writes reports
  first:
    ask: Where should we begin?
    options: [Europe, America, Asia, Africa]
    who: { count: 3, who: Analyses markets }
    merge: vote
    after: markets
result: "{{markets}}\n\nBegin in {{first}}."
