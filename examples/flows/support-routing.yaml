# Handoff: whoever holds the ticket answers it or hands it on. Only billing sees the account.
set:
  ticket: The app shows a technical error, and billing charged me twice.
  account: Customer 4711, card ending in 0042
steps:
  route:
    handoff: "Help this customer: {{ticket}}"
    among:
      triage:    { who: Sorts support tickets, sees: [] }
      technical: { who: Solves technical problems, sees: [] }
      billing:   { who: Handles invoices and refunds, sees: account }
