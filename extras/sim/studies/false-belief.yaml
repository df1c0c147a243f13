name: false-belief
question: How far does a false claim spread through a team, if some members check it instead of reading it?
model: peers
parameters: { checkShare: 0, conformity: 0.7 }
sweep: { checkShare: [0, 0.25, 0.5, 1], conformity: [0.7, 0.9] }
seeds: 1..10
peers: 3
program: ./false-belief.ts
settings: { checkShare: $checkShare, conformity: $conformity }
phases: { bootMs: 1000, runMs: 120000, settleMs: 0 }
until: finishedMs
labels: { checkShare: share of members that check, conformity: chance that the LLM repeats the belief }
metrics:
  falseBeliefs: share of the false claims that the team believes in the end
  falseVoices: share of the members' answers that are false
  llmCalls: LLM calls
