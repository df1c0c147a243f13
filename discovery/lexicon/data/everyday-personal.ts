/** Everyday wordings for health, law, money, work and daily life. `everyday.ts` describes the format. */
export const everydayPersonal = `
+emergency-medicine: not breathing, collapsed, passed out, swallowed a, bleeding heavily, cut myself,
  burned my hand, stung, bitten by, call an ambulance, what to do until
+medications: take with, can i take, my pills, two pills, several medicines, medicines*0.8, medicine together,
  tablets together, doctor prescribed, prescribed*0.8, forgot to take, how many a day, stop taking, mix pills,
  mixing medicines, cold remedy, grandmother takes, takes eight, heart pills, blood pressure tablets,
  new pill, wine while taking, alcohol with
+medical-imaging: picture of my lung, picture of lungs, spot on the lung, broken bone picture, look at scans,
  read scans, brain scan, pictures from the scanner, scanner*0.5
+lab-results: blood values, my blood, values too high, value too high, cholesterol high,
  numbers from the doctor, sheet from the lab, result sheet, lab sheet, flagged high, asterisk,
  what do these values
+clinical-trials: try a new drug, test a new medicine, new therapy, volunteers for a study, join a study,
  studies for patients, last hope, patients for our study, suitable patients, take part in a study
+clinical-documentation: doctor types, typing after visits, notes after each patient, write up visits,
  doctors typing, patient visit notes, conversation with patient, what the patient said, stays late typing,
  charts after, consultation into notes, notes from consultation
+medical-coding: insurer rejected, hospital bill wrong, codes for billing, codes for procedures,
  bill the insurer, billed for, insurance refused to pay the hospital, treatment refused by insurer
+patient-communication: explain my illness, words my mother understands, what the doctor wrote,
  doctor's letter, letter from the hospital, understand the letter, medical words, latin words,
  leaflet for patients, diagnosis explained
+public-health: disease spreading, spreading in, people getting sick, sick after,
  everyone at the party got sick, cases rising, wave of infections, vaccinated, how many infected,
  infections rising, infected, school closed because
+chronic-disease: sugar levels, my sugar, pump readings, daily readings, lifelong condition,
  high pressure readings
+cardiology: heart skips, skips a beat, racing heart, heart races, heart flutters, heart tracing
+dermatology: mole changed, changing mole, itchy patch, dark spot, dry patches, pimples, birthmark
+pregnancy: having a baby, trying for a baby, baby on the way, weeks pregnant, expecting a baby, give birth,
  unborn
+dental: wisdom tooth, tooth hurts, bleeding gums, chipped tooth, filling fell
+veterinary: dog ate, cat ate, dog limps, cat won't eat, dog vomiting, sick animal, dog scratches, cow won't,
  puppy swallowed, rabbit not eating
+rare-disease: nobody knows what i have, doctors are baffled, doctors don't know, years without diagnosis,
  strange combination of symptoms, one in a million
+physiotherapy: hurts when i bend, back hurts, knee hurts, can't lift my arm, stiff*0.6,
  after the operation exercises, pulled a muscle, twisted ankle, sit all day, exercises after surgery,
  neck hurts, hunched, walk again
+mental-health: can't cope, feel sad, so sad, feel empty, nobody to talk to, need to talk, dark thoughts,
  thoughts racing, heart races at night, worry all the time, worried all the time, always worried,
  crying every, lost interest, no energy, feel alone, all alone, can't get out of bed, panicking, panic*0.6,
  since she died, missing her, afraid to leave, scared of people, tired of everything, feel worthless,
  on edge, inner peace, just listen to me, vent*0.6, venting
+psychology: why do people, why do i always, people behave, what makes people, human mind, personality types
+addiction: can't stop drinking, drink too much, stop drinking, cigarettes, smoking*0.5, quit drinking,
  stay clean, hooked on, gamble
+sleep-health: awake at night, wake up at 3, can't fall asleep, toss and turn, counting sheep,
  tired in the morning, baby won't sleep*0.3
+nutrition: lose ten kilos, lose a few pounds, eat healthier, what should i eat, allergic to, healthy lunch,
  eat less sugar, losing weight, too much sugar, food and blood sugar, kilos*0.5, slim*0.6, fat*0.4,
  enough iron, iron deficiency, vegetarian child
+fitness: get stronger, run a marathon, first marathon, couch potato, lose my belly, flat stomach,
  build muscle, train for, lift more, ten push-ups, out of breath on stairs, half-marathon, get moving,
  sweat*0.4, run ten kilometres, six pack, leg day
+elder-care: my mother is 80, mother lives alone, father forgets, keeps forgetting things, aging mother,
  aging father, old mother, old father, grandfather alone, look after my father, look after my mother,
  fell again, can't live alone, gets confused, eighty*0.4, ninety*0.3
+hospital-operations: beds are full, full beds, beds*0.4, patients wait, wait for surgery, operating rooms,
  shift of nurses, nurses short, patients per nurse, appointments at the clinic, cancelled appointments,
  clinic waiting
+law: can they do that, is this allowed, allowed by law, legal trouble, take them to court, against the law,
  what are my rights, my legal options, file a case, get a lawyer, need a lawyer, can't afford a lawyer
+contracts: forty pages before signing, sign this, about to sign, what i'm signing, signed something,
  catch in, hidden clause, what happens if i cancel, terms unfair, get out of the contract, cancel the deal,
  who is responsible if, both parties, hidden traps, traps in, agreement with a supplier, nasty surprises,
  paragraph about liability, signed the papers
+privacy-law: what they know about me, delete everything about me, delete my account data,
  company has my data, allowed to store, store personal, email addresses of customers, customers' data,
  camera in the office, allowed to film, collect emails, european users, without asking, share my details,
  tracking visitors, cookies on our site, newsletter consent, data about me
+intellectual-property: copied our product, stole our name, copying my design, sells copies of my,
  my photo without, used my picture, used my song, use this song, use a song, protect my invention,
  protect my name, own the rights, who owns, name already used, someone else's logo, copies of my
+employment-law: lost my job unfairly, boss fired me, fired while pregnant, fired for, not paid overtime,
  work on sundays, boss wants me to, let go, let me go, dismissed, dismissal, employer refuses,
  employer won't, forced to quit, after being sick, contract ends, allowed to fire, bullied at work,
  bullying*0.6
+tenancy-law: landlord won't fix, landlord refuses, landlord wants, landlord keeps, apartment mold,
  heating broken, no hot water, thrown out of my, moving out deposit, bond back, rent raised, raise the rent,
  raises the rent, rent went up, must i move out, move out by, neighbours noise landlord, hasn't returned,
  stuff the landlord didn't return
+family-law: leaving my husband, leaving my wife, getting divorced, see my children, see my kids,
  who keeps the house, my ex wants, ex won't, pay for the children, split up, weekends with dad, living apart
+wills-estates: who gets the house, who inherits, when my father died, mother died, after i'm gone,
  leave to my kids, leave my house to, left nothing, grandmother's house, divide the house,
  siblings fight over, split between siblings, what happens to my money when
+immigration: work in germany, live in canada, move to canada, move to germany, move to australia,
  bring my wife, bring my parents, stay in the country, stay longer, allowed to work in, papers to live,
  become a citizen, marry a foreigner, papers expired, foreign worker, foreign spouse
+criminal-law: police took, caught with, caught stealing, arrested for, go to jail, accused of,
  police stopped, speeding*0.6, court date, shoplifting, witness to, police want to question, night in a cell
+consumer-rights: shop won't take it back, won't take back, shop refuses, money back, want my money back,
  broke after a week, broke after a month, never delivered, stopped working after warranty, sold me a broken,
  company ignores me, cheated me, cancel gym membership, cancel my membership, gym membership,
  not as described, seller ignores
+legal-research: earlier cases, how did judges decide, courts decide, judge ruled, ruled that, past judgments,
  decided in the past, which law applies, cases where
+litigation-support: boxes of documents for trial, hundred thousand emails, emails for the lawsuit,
  find the smoking gun, smoking gun, evidence for trial, before the judge, relevant to the case,
  court deadline, documents for court
+corporate-law: start a company, set up a company, my cofounder and i, sell my company, buy another company,
  own half, partner wants out, split shares, leaving cofounder
+compliance: allowed under the rules, rules apply to us, fined*0.6, fine from the regulator,
  inspection next week, inspectors come, auditors coming, auditors are coming, prove to auditors,
  prove we follow, are we following the rules, law changes affect us, in line with the rules, required by law,
  meet the requirements, keep regulators happy
+mediation: fighting with my neighbour, neighbour's tree, we can't agree, neither wants to, partners argue,
  both feel, settle it, find common ground, fence, keep the peace, agree without court,
  without going to court, without lawyers, quarrelling, siblings fight
+personal-injury: slipped on ice, hurt at work, hit by a car, accident wasn't my fault,
  who pays for my injury, wet floor, not my fault
+government: city office, which office, official letter, letter from the city, public office,
  apply at the city
+benefits-welfare: can't pay rent help, lost my job money, money from the state, help from the state,
  help with rent, state support, entitled to, lost my job support, single mother help, apply for support,
  am i eligible, money for families
+permits-licensing: allowed to build, build a shed, food stall licence, open a food truck, need a licence,
  do i need permission, permission to build, cut down a tree, street party permission, register my business,
  register my car
+emergency-management: flooded town, after the earthquake, town flooded, people trapped, evacuating,
  where to send help, bring supplies, tents and water, survivors, sandbags, river rising, fire is coming,
  what to do in an earthquake
+elections: who to vote for, parties stand, where parties stand, party programmes, candidates promise,
  where to vote, how to vote, voting district
+nonprofit: help the homeless, homeless*0.6, animal shelter volunteers, our charity, small charity,
  people who give, volunteers needed, good cause, our club, refugees in our town
+fundraising: find investors, need investors, convince investors, money for my startup, raise a million,
  raise capital, people to donate, ask for donations, donors stop, get donations, backers, pitch to investors
+finance: company money, money matters, numbers for the bank
+accounting: books don't balance, books balance, sort my receipts, receipts in a box, box of receipts,
  statement doesn't match, match payments, bank says, payments to invoices, close the month,
  end of the year books, unreconciled, missing receipt, where every cent, cents*0.4, every cent, two cents
+tax: owe the state, write off my, deduct, deduct my, home office deduct, work from home deduct,
  letter from the tax office, tax office, file by april, april deadline, forms for the tax,
  get money back from the state, sold my house tax, pay less tax, sell abroad vat, declare*0.5,
  declare my income, side income
+invoicing: hasn't paid me, customer hasn't paid, client won't pay, waiting for my money, owes me, owes us,
  pay us late, pays late, paying late, chase clients, chasing money, thirty days overdue, remind them to pay,
  nagging for money, get my clients to pay, send a bill, bill my clients, money outstanding, outstanding*0.5,
  unpaid work, nag*0.5, nagging
+budgeting: money runs out, run out of money before, end of month broke, spend too much, too much on,
  where does it all go, put money aside, save for a, saving up, can't save, can i afford, afford a,
  on my salary, salary is gone, bank account empty, penny*0.5, stretch my, couple's money, share expenses,
  split the bill
+fp-and-a: how long will our money last, money last, months of cash, last until, if we hire, hire two more,
  afford to hire, worst case money, when do we make a profit, become profitable, profitable*0.5, cash left,
  plan next year's numbers, money in the bank lasts
+investing: invest my savings, money in the bank does nothing, inherited money, make my money work,
  buy shares, which shares, own shares, put aside for old age, safe place for my money, market crash,
  all my eggs, spread my money, ten thousand euros, sell my shares, lump sum
+trading: buy low, sell high, buy and sell signals, test my strategy on past prices, past prices, price moves,
  market opens, bets on prices, currency moves
+equity-research: is the company worth, good buy, company's numbers, read annual reports, worth its price,
  overvalued, undervalued, how healthy is, is it a good investment, results season
+credit-lending: pay back, pay it back, bank said no, bank refused, bank turned me down, turned down for,
  borrow money, lend*0.7, lend me, owe the bank, cards maxed, maxed out, drowning in debt, monthly repayments,
  get out of debt, approve borrowers, borrowers, will they pay back, who can repay
+mortgages: borrow for a house, bank finance a house, afford the house, monthly payment house, fix the rate,
  rate expires
+fraud: somebody used my card, used my card, card was used, payments i didn't make, strange payment,
  strange withdrawal, pretended to be, con*0.4, con man, cheat the system, fake accounts, fake claims,
  staged accident, dirty money, fake orders, stolen cards, supplier changed bank details, caller wanted,
  wired money, transfer to unknown
+retirement: stop working, work less at 60, enough to retire, old age, when i'm old, live on after 65,
  last until i die
+payroll: pay my staff, pay our staff, employees get paid, pay day, deducted from my pay, my pay slip,
  what is deducted
+economics: prices rising, prices go up, everything gets more expensive, central banks, jobs in the country,
  why are things expensive, wages rise, minimum wage, trade war
+risk-management: what could go wrong, worst that could happen, what if the supplier, protect us against,
  prepare for the worst, plan b, exposed to*0.4, everything at once fails
+insurance: does it cover, covered if, covered for, pay for the damage, who pays for the damage,
  insurer refuses, insurer won't, protect my house, tree fell on, cover my trip, basement flooded*0.6,
  hail on my car
+claims-handling: pictures of the damage, photos of the dent, dent*0.7, dents, how much is the damage,
  cost of repair, crashed my car, someone hit my car, hit my car, report damage, tree fell on,
  stolen bike claim
+procurement: find a supplier, buy in bulk, cheaper source, three offers, offers from, get offers,
  compare offers, buy supplies, order supplies, best offer, who can supply, buy a thousand,
  supplier raised prices, need two thousand
+strategy: where should we go, grow the company, next five years, should we open, new country launch,
  beat the competition, stay ahead, what business are we in, business idea, my idea any good, idea worth,
  does my idea, how to grow, big decision company
+market-research: is there demand, would people buy, who would pay, how big is the market, how many potential,
  interest in a product, people want this, anyone want, before i invest in stock
+product-management: which feature first, what to build, users keep asking for, feature ideas,
  wishes from users, hundred ideas, say no to features, next version, too many requests
+project-management: keep everyone on track, on track, falling behind, who is doing what, who's doing what,
  everything is late, late again, finish on time, in time for, steps until launch, break it into steps,
  big undertaking, forgotten tasks, tasks get forgotten, plan the work, plan the steps, weeks behind,
  too many tasks, coordinate the team, hand-offs between teams
+operations: how we do things, same way every time, steps everyone follows, too many steps, waste less time,
  run smoothly, smoother*0.5, double work, who signs off, waits for approval, approval chain
+meetings: everybody talked, what did we decide, who said they would, promised in the call, promises made,
  persisted promises, remember what was said, what was agreed, agreed on the call, long call, couldn't attend,
  wasn't there, sat through, who has to do what, notes from the call, talk for an hour, zoom recordings,
  after every call, discussion points, hour-long
+calendar: six people free, when can we all, all of us free, everyone can make it, suits everybody,
  people in different countries meet, tokyo and london, across continents, find an hour, free on thursday,
  move my three o'clock, two things at the same time, two appointments, next free, put it in my diary,
  fit in a, back and forth to find, time that works, works for everyone, when is everyone,
  dentist at the same time, back to back
+email: answer my messages, three hundred unread, hundreds of unread, messages pile up, write back,
  write back to, nice reply, reply to this, which messages matter, important messages, messages i missed,
  empty my inbox, sort messages, junk*0.4, answer politely, say no politely, haven't replied,
  waiting for my reply, messages waiting
+office: boring paperwork, papers on my desk, papers pile, typing work, back-office, running the office
+document-processing: photo of a receipt, photographed, type it all in, typing in numbers,
  read the numbers off, from paper to, paper into computer, old forms, filled-in forms, thousand scans,
  shoebox of papers, get the table out of, table in a pdf, fields from, letters by post, folder of paper,
  handwritten notes into, numbers from paper, read off
+file-organization: thousand files, files everywhere, photos everywhere, can't find the file, sort my files,
  which version is the latest, sort into folders, mess on my disk, chaos on my drive
+presentations: show the board, show to the board, ten minutes to convince, speak to investors,
  talk on friday, slides look, boring slides, present it to, stand in front of, talk for ten minutes,
  pages for my talk, turn report into slides
+knowledge-management: only one person knows, everyone asks the same, where is it written, did it last time,
  written down somewhere, find the answer in our, our own documents, old documents answers,
  left the company and, leaves and takes, knowledge in heads, our policies, what's our policy
+recruiting: find someone to hire, need a new colleague, need a developer, two hundred applications,
  hundred applications, read applications, right person for the job, who to invite, fill the position,
  new staff, people applying, suitable people, hire a nurse, candidates for, ask in the interview,
  find good people
+career: want a new job, no answer to applications, never get invited, do with my life, what job suits,
  job suits me, talk to my boss about money, more money from my boss, deserve more money, interview tomorrow,
  interview on monday, nervous about the interview, improve my chances, work history, my experience looks,
  ten years at the same, switch to tech, become a programmer, become a nurse, offer from another company,
  retrain as
+performance-reviews: talk with my employee, how is she doing, rate my team, yearly talk,
  say it nicely to employee, employee underperforms, write about my own work, year-end talk
+employee-engagement: people keep leaving, good people leave, team unhappy, mood in the team, team spirit,
  staff leaving, nobody talks, working from home team, get to know each other
+onboarding-training: new colleague starts, starts on monday, first week, show the new, learn the ropes,
  train our people, teach our staff, new people get lost, refresher, staff don't know how, apprentices,
  apprentice, intern*0.6, interns*0.6
+shift-scheduling: who works saturday, who covers, nurse is sick, swap with, staff for the weekend,
  nobody wants sundays, fair weekends, enough people on, cover the late, early and late, called in sick,
  night and day
+leadership: first time boss, just became a manager, lead people, my team doesn't listen, two employees fight,
  employees fight, hard talk, trust in my team, tell someone bad news
+negotiation: get a better price, lower price, talk them down, they want too much, how much to ask,
  ask for more, first offer, better terms, walk away from, get more for, pay less for, meet in the middle,
  salary talk
+sales: sell more, more customers, close the deal, customer says too expensive, convince the customer,
  convince buyers, customers say no, win customers, earn more, people to buy, get people to buy, nobody buys
+lead-generation: who might buy, find companies that, find buyers, list of companies, companies that need,
  get new clients, more clients, first message to strangers, people to contact, knock on doors,
  right person at a company, strangers to answer, find my first customers
+crm: who did i talk to, remember my customers, last talked to, keep track of customers,
  what did i promise the customer, forgot to call back, sticky notes, customer history
+sales-proposals: answer a tender, write an offer, offer for a client, long questionnaire from a client,
  win the bid, questions from a big customer, offer to a customer
+pricing: how much to charge, charge for, what to ask for, price of my, too cheap, too expensive,
  raise our prices, sell for, cheaper on mondays, worth charging, should it cost, price should
+customer-success: customers leaving, might leave, going to cancel, cancel their subscription,
  keep our customers, customers stay, keep them happy, who will leave, before they leave,
  not using the product, stopped using
+customer-support: answer our customers, customers write, customers call, customers ask, angry caller,
  caller*0.5, same question again, asked a hundred times, questions from buyers, people complain,
  complaining*0.5, where is my parcel, calm an angry, upset buyer, waiting for an answer, answers within,
  customers wait, hotline, hold music
+ticket-routing: who should handle, lands on the wrong desk, wrong department, right department,
  urgent ones first, most urgent, messages come in, hundreds of messages a day, sort incoming,
  thousand messages, which ones are urgent
+chatbots: answers at night, answer visitors, answer questions on our site, talk to visitors,
  answers automatically, little chat on the site, bot on our page
+reviews-feedback: one star, two stars, bad reviews, people hate, what people like, like about us,
  thousands of reviews, read all reviews, answer a nasty review, nasty comment, comments about us,
  why they complain, common complaints, people think of us
+it-support: screen is black, screen stays black, won't start, doesn't start*0.5, computer won't,
  laptop won't, can't print, printer won't, no sound, forgot my password, can't log in, can't connect,
  mother's computer, strange pop-up, pop-ups, gets hot, fan is loud, keyboard stuck, mouse won't,
  spilled coffee, teams won't, new computer, install a program, frozen screen, projector, cable, cables*0.5
+marketing: more visitors, make us known, nobody knows us, get the word out, spread the word,
  people know about, reach young people, reach customers, attract, attract customers, attract more,
  bring people to, known in town, tell people about our, launch our product, more guests
+seo: nobody finds us, found on google, show up on google, page two of google, rivals come first,
  appear higher, search for plumber, come up first, invisible online, below competitors, when people search
+paid-ads: money on ads, ads don't work, spend on ads, clicks cost, too expensive clicks, pay for clicks,
  who sees our ads, show ads to, clicks but no sales
+social-media: post every day, what to post, more followers, nobody likes my posts, comments under,
  teenagers see it, short videos for, thumbs up, likes and shares, go viral, hate comments, gone viral,
  profile picture*0.4, emoji*0.3
+content-marketing: something to write about every week, articles for our site, interesting for our readers,
  write about our product, useful articles, topics our customers, weekly article
+email-marketing: write to our customers, mail to all customers, monthly letter to, people don't open,
  nobody opens, open our emails, welcome new customers, letter to subscribers, send to everyone
+copywriting: text for our website, words for the poster, short text for, sell the product with words,
  sentence that sticks, sounds boring, make it sound exciting, describe the product, text for a flyer,
  few words that, catch attention, sentence for our, sound irresistible
+branding: look of our company, find a name, name for our, called*0.2, what people associate, stand for,
  recognisable, recognizable, new look
+public-relations: reporters call, in the newspaper, tell the press, on tv about us,
  something went wrong publicly, public apology, bad headlines, newspapers write, accused us publicly,
  announce the news, local paper, negative story
+events: hundred guests, two hundred people, birthday for, party for, who is coming, invite fifty,
  room for a hundred, place for a party, office party, company party, christmas party, summer party,
  celebrate*0.6, celebrating, surprise party, turns 40, turns fifty, guests need, organize a conference,
  get-together
+weddings: marry*0.6, our big day, big day, tables at the wedding, aunt next to, say yes, seating guests,
  fiance, fiancee
+ecommerce: sell my handmade, sell things online, sell on the internet, my shop online, orders online,
  put in the basket, leave before paying, filled carts, sell mugs, people browse but, web orders,
  selling candles, sell jewellery, buy on our site
+retail: in my shop, our shop, on the shelf, corner shop, walk-in customers, shop window, my little store,
  people come in, checkout line, checkout queue
+shopping-advice: worth the money, cheapest place, which one is better, good and cheap, under 500,
  under 100 euros, best value, looking to buy, want to buy a, new laptop, which laptop, which phone,
  which washing machine, get for my, present for my, gift for my, surprise for my, something nice for,
  buy for my, birthday gift, cheaper elsewhere, when prices drop, price falls, find it cheaper, mugs*0.3,
  vase*0.3, hunting for
+inventory: running out of, ran out of, run out of stock, too much in stock, order more, empty shelves,
  shelves empty, goes bad before, throw away unsold, unsold, never have enough, what's left in,
  how many are left, count the stock, count everything, when to order
`;
