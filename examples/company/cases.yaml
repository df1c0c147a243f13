# kind: lookup
- ask: "How big is the deposit on our unit?"
  answers: ["13,500", "13500"]

# kind: lookup
- ask: "Where do we gather if the fire alarm goes?"
  answers: ["footbridge"]

# kind: lookup
- ask: "What do we pay for a tonne of sugar?"
  answers: ["720"]

# kind: lookup
- ask: "Who has to fix the roof?"
  answers: ["landlord", "Ashgarth"]

# kind: lookup
- ask: "Which gate should deliveries come to?"
  answers: ["Gate C"]

# kind: lookup
- ask: "What is the liability cap in the Pellam contract?"
  answers: ["150,000", "150000"]

# kind: lookup
- ask: "When is the audit report due?"
  answers: ["30 April", "April 30"]

# kind: lookup
- ask: "What did the labeller cost us?"
  answers: ["26,300", "26300"]

# kind: two-hop across owners
- ask: "Who made the part that failed in Tobin's accident?"
  answers: ["Zellbruck"]

# kind: two-hop across owners
- ask: "Who manages the person who got scalded in October?"
  answers: ["Hulme"]

# kind: two-hop across owners
- ask: "Who makes the machine that broke when we lost the plums?"
  answers: ["Norrhavn"]

# kind: two-hop across owners
- ask: "What extension do I ring for whoever leads a recall?"
  answers: ["214"]

# kind: two-hop across owners
- ask: "How long is the warranty on the part behind the October accident?"
  answers: ["36", "three years"]

# kind: two-hop across owners
- ask: "What is the job of the person who found the cold room fault?"
  answers: ["Warehouse Coordinator"]

# kind: two-hop across owners
- ask: "In which city is the supplier that sent invoice 4103?"
  answers: ["Hereford"]

# kind: two-hop across owners
- ask: "Which law governs our contract with the sender of invoice 4104?"
  answers: ["England", "English"]

# kind: list over many files
- ask: "Which contracts renew automatically?"
  expect: ["Vellacott", "Brindlemoor", "Quillfern", "Ossery", "Pellam"]

# kind: list over many files
- ask: "Which contracts are under Scottish law?"
  expect: ["Quillfern", "Dunmarrow", "Calderwyn"]

# kind: list over many files
- ask: "Which invoices are still unpaid?"
  expect: ["4109", "4112", "4115"]

# kind: list over many files
- ask: "Which supplier contracts have been amended?"
  expect: ["Vellacott", "Brindlemoor", "Dunmarrow", "Sorrelby"]

# kind: list over many files
- ask: "Which suppliers charge a fixed monthly fee?"
  expect: ["Quillfern", "Ossery", "Pellam"]

# kind: list over many files
- ask: "Which contracts give us only 14 days to pay?"
  expect: ["Quillfern", "Mossgate"]

# kind: list over many files
- ask: "Which supplier contracts end in 2028?"
  expect: ["Inkpenny", "Mossgate", "Yarrowdale"]

# kind: list over many files
- ask: "Which supplier contracts were first signed in 2024?"
  expect: ["Vellacott", "Brindlemoor", "Dunmarrow"]

# kind: total
- ask: "What do all our supplier invoices add up to, before VAT?"
  answers: ["81,036", "81036", "81,036.00", "81036.00"]

# kind: total
- ask: "What were our total sales in the 2026 ledger?"
  answers: ["230,121", "230121", "230,121.00", "230121.00"]

# kind: total
- ask: "How many minutes of downtime did the capper have in 2026?"
  answers: ["1,729", "1729", "1,729.00", "1729.00"]

# kind: total
- ask: "How much has Vellacott invoiced us in total, before VAT?"
  answers: ["37,200", "37200", "37,200.00", "37200.00"]

# kind: total
- ask: "What is the total of the unpaid invoices, before VAT?"
  answers: ["6,424", "6424", "6,424.00", "6424.00"]

# kind: total
- ask: "How much did Larkspur Delis spend with us in 2026?"
  answers: ["44,766", "44766", "44,766.00", "44766.00"]

# kind: total
- ask: "How many cases of marmalade did we sell in 2026?"
  answers: ["3,068", "3068", "3,068.00", "3068.00"]

# kind: total
- ask: "How many minutes did we lose to sensor faults in 2026?"
  answers: ["2,599", "2599", "2,599.00", "2599.00"]

# kind: summary
- ask: "Can you sum up the lease for me?"
  expect: ["Ashgarth", "54,000"]

# kind: summary
- ask: "Give me the gist of the October accident report."
  expect: ["valve", "steam"]

# kind: summary
- ask: "Summarise how we handle a recall."
  expect: ["quarantine", "customers"]

# kind: summary
- ask: "Summarise the current expenses policy."
  expect: ["45", "140"]

# kind: summary
- ask: "What is the Quillfern contract about, in short?"
  expect: ["StockWren", "640"]

# kind: summary
- ask: "Briefly, what happened with the cold room in November?"
  expect: ["compressor", "plums"]

# kind: summary
- ask: "Give me an overview of our deal with Harrowby."
  expect: ["plums", "1.35"]

# kind: amended value
- ask: "What do we pay per jar?"
  answers: ["0.24", "24p", "24 pence"]

# kind: amended value
- ask: "How much notice do we need to give to cancel Brindlemoor?"
  answers: ["120"]

# kind: amended value
- ask: "What is Dunmarrow's hourly rate?"
  answers: ["97"]

# kind: amended value
- ask: "How many days of holiday do full-timers get?"
  answers: ["28"]

# kind: amended value
- ask: "When does the sugar contract end?"
  answers: ["30 June", "June 30"]

# kind: amended value
- ask: "How much can I spend on a hotel night?"
  answers: ["140"]

# kind: amended value
- ask: "How many leave days can I carry over?"
  answers: ["five", "5"]

# kind: amended value
- ask: "How long do I have to hand in receipts?"
  answers: ["30", "thirty"]

# kind: recent change
- ask: "What changed in the remote work policy last week?"
  answers: ["three", "3"]

# kind: recent change
- ask: "Which contract was amended this month?"
  answers: ["Sorrelby"]

# kind: recent change
- ask: "What is the latest on when production restarts?"
  answers: ["7 January", "January 7"]

# kind: recent change
- ask: "Has the purchase approval threshold changed lately?"
  answers: ["3,500", "3500"]

# kind: recent change
- ask: "Any recent news about our bank?"
  answers: ["Wexcombe"]

# kind: recent change
- ask: "Whose hiring was announced last week?"
  answers: ["Dellacourt"]

# kind: recent change
- ask: "Why was the winter restart just moved?"
  answers: ["floor", "resurfaced", "resurfacing"]

# kind: recent change
- ask: "Which day must everyone be in under the new remote work rules?"
  answers: ["Tuesday", "Tuesdays"]

# kind: unanswerable
- ask: "What is Edda Villiers's salary?"
  answers: ["not found", "no information", "do not", "does not", "don't", "doesn't", "cannot", "can't", "could not", "couldn't", "not mentioned", "not stated", "not specified", "no record", "unknown", "none of"]

# kind: unanswerable
- ask: "Who is our pension provider?"
  answers: ["not found", "no information", "do not", "does not", "don't", "doesn't", "cannot", "can't", "could not", "couldn't", "not mentioned", "not stated", "not specified", "no record", "unknown", "none of"]

# kind: unanswerable
- ask: "What were our sales in 2023?"
  answers: ["not found", "no information", "do not", "does not", "don't", "doesn't", "cannot", "can't", "could not", "couldn't", "not mentioned", "not stated", "not specified", "no record", "unknown", "none of"]

# kind: unanswerable
- ask: "How many weeks of paid parental leave do we offer?"
  answers: ["not found", "no information", "do not", "does not", "don't", "doesn't", "cannot", "can't", "could not", "couldn't", "not mentioned", "not stated", "not specified", "no record", "unknown", "none of"]

# kind: unanswerable
- ask: "What is the guest wifi password?"
  answers: ["not found", "no information", "do not", "does not", "don't", "doesn't", "cannot", "can't", "could not", "couldn't", "not mentioned", "not stated", "not specified", "no record", "unknown", "none of"]
