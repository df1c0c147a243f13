# A branch, a gate and an undo: the refund is reversed when its mail cannot be sent.
set: { ticket: I was charged twice., email: ann@example.com }
steps:
  triage:  { ask: "What is this ticket about?", who: Sorts support tickets, options: [billing, technical] }
  help:    { ask: Answer the ticket, who: Solves technical problems, if: triage is technical }
  approve: { person: "Refund this? {{ticket}}", if: triage is billing }
  refund:  { ask: Refund the customer, who: Pays refunds, after: approve, undo: "Reverse {{refund}}" }
  mail:    { ask: "Tell {{email}} of the refund", who: Sends mail, after: refund, does: send mail }
