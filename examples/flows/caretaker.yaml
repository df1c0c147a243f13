# A loop: looks each hour, mends what it may, and tells a person the rest.
on: { every: 1h }
loop:
  look: What is wrong with our servers?
  who: Watches servers
  actions:
    restart: { ask: "Restart it: {{gap}}", who: Restarts services }
    buy:     { ask: "Order what is needed: {{gap}}", who: Orders hardware }
tell: { ask: Send this to the team, who: Sends mail }
rules:
  never: [delete backups]
  person: [order hardware]
  daily: { cost: 2, tasks: 200 }
