/**
 * English words and phrases that may stand for each other in a question; model-written. Groups are parted by `;`, and a
 * word may be in several. Endings need not be listed. A name matches only what is written with a capital here.
 */

/** What is asked for. Such a phrase may stand anywhere in its question. */
export const askings = `
  how many, number of, total number of, count, count up, count how many, count the number of, total count, tally, no of;
  how much, what amount, what quantity, amount of, quantity of; how much, total; how many unit, total unit; how much, how much money;
  how, way to, way of, ways for, steps, steps to, process for, process to, process of, procedure, method for, method to, instructions, guide to, command to, command for, tips for, tips on;
  why, how come, reason, reason why, reason behind, cause, what makes, what made, what is making, what led to, what is behind, what explains, what is causing, what is wrong;
  when, what time, what date, which date, what day, which day, the date, date of, at what point; when, what year, which year;
  where, whereabouts, location, what place, which place; who, whom, which person, what person, which people, which party, which team;
  how often, how frequently, frequency, how regularly; how long, how much time, duration, how soon, time needed, time it take;
  how long, length, total length; how tall, how high, height; how high, elevation, altitude; how deep, depth; how wide, width;
  how big, how large, size; size, dimensions; how old, age; how heavy, weight, weigh; how fast, how quickly, speed; how thick, thickness;
  how far, distance, how far away, how far apart; how hot, how warm, temperature, temp;
  population, how many people live, how many inhabitants, how many residents, number of inhabitants;
  headcount, how many employee, how many staff, how many people work, how many employee work, number of employee, number of staff, staff count, employee count;
  define, definition, meaning, meant, meant by, explain, explanation; stand for, short for, full form, abbreviation for, acronym for;
  difference, differ, different, vs, versus, compare, comparison, distinguish, distinction, contrast;
  total, sum, sum up, add up, in total, altogether, combined, grand total, sum total, total up, tot up, overall, in all;
  average, mean, avg, on average; percent, percentage, per cent, %, pct; percentage, proportion, share of, fraction of;
  how to calculate, how to find the, formula, equation; translate, translation, how to say;
  can, could, may, possible, able to, allowed, permitted, a way to, any way to, ok to, okay to;
  must, have to, has to, need, require, necessary, mandatory, compulsory, obliged, requirement; should, ought to, supposed to, meant to, a good idea, better to, advisable;
  not, no, non, fail to, refuse to; can not, unable to; without, no, not, missing, lack; missing, blank, empty, null;
  without, excluding, except, not counting, not including, apart from, other than, leave out, ignoring; including, counting, inclusive of`;

/** Small words and figures. Unlike `sayings`, two of a group are never two things in a file. */
export const grammar = `
  per, each, every, by, broken down by, grouped by, split by, breakdown by, by each; per, a, an;  if, whether; if, when, in case; if, in the event that; if, where; while, when, during, whilst;
  monthly, per month, by month, each month, every month, a month, month by month; weekly, per week, by week, each week, every week, a week;
  daily, per day, by day, each day, every day, a day; hourly, per hour, by hour, each hour, every hour, an hour; quarterly, per quarter, by quarter, each quarter, every quarter;
  yearly, annual, annually, per year, by year, each year, every year, a year, per annum; nightly, per night, a night;
  before, prior to, earlier than, ahead of, pre, right before, just before; after, later than, following, right after, just after; until, till, up until;
  over, above, more than, greater than, higher than, larger than, bigger than, exceed, in excess of, >; under, below, less than, fewer than, lower than, smaller than, <;
  at least, no less than, or more; at most, no more than, or less, or fewer, up to; instead of, in place of, rather than; near, close to, nearby; only, just, solely;
  highest, maximum, max, top, peak, greatest; largest, biggest, greatest, maximum, max; highest, tallest; lowest, minimum, min, bottom; smallest, minimum, min;
  most, highest number of, largest number of, greatest number of, biggest number of, most number of; least, fewest, lowest number of, smallest number of, least number of;
  maximum, max, limit, cap, upper limit; best, top; best, ideal, optimal, optimum; first, 1st, earliest; second, 2nd; third, 3rd; fourth, 4th;
  latest, newest, most recent; latest, most recent, last; last, final; previous, prior, preceding; fastest, quickest; nearest, closest; easiest, simplest;
  cheapest, least expensive, lowest price, cost the least, lowest cost; priciest, most expensive, costliest, dearest, highest price, cost the most;
  commonest, most common, most frequent, most often, most frequently, most commonly; best selling, top selling, bestseller, best seller, sell the most, sell most, sell best, highest sales, most sales;
  sorted by, ordered by, in order of, ranked by; ever, of all time, in history; descending, descending order, decreasing order, highest to lowest, largest to smallest, biggest to smallest, high to low, highest first, largest first, biggest first;
  ascending, ascending order, increasing order, lowest to highest, smallest to largest, low to high, lowest first, smallest first; alphabetical, alphabetically, alphabetical order;
  1, one, a, an, a single; 2, two; 3, three; 4, four; 5, five; 6, six; 7, seven; 8, eight; 9, nine; 10, ten; 11, eleven; 12, twelve, dozen; 15, fifteen; 20, twenty;
  30, thirty; 50, fifty; 100, a hundred, one hundred; 1000, a thousand, one thousand; a few, some, several; several, multiple; at once, at the same time, simultaneously; twice, two times, 2 times; half an hour, 30 minute; well, nicely; a lot of, lots of, many, much;
  +, plus; *, ×, x, times, multiplied by; x, by; /, ÷, divided by; -, minus; &, and; square root, sqrt; still, remain; keep, constantly, repeatedly, all the time, not stop`;

const unitsAndNames = `
  km, kilometer; m, meter; cm, centimeter; mm, millimeter; mi, mile; ft, foot, feet; kg, kilogram, kilo; g, gram; mg, milligram; lb, lbs, pound; oz, ounce;
  l, liter; ml, milliliter; tbsp, tablespoon; tsp, teaspoon; min, minute; hr, hrs, h, hour; sec, second; yr, yrs, year; kcal, calorie; mph, mile per hour;
  sq, square; sqm, m2, square meter; °, degree; F, Fahrenheit; C, Celsius, Centigrade; $, Dollar, USD, US Dollar; €, Euro, EUR; £, Pound, GBP, Sterling; Yen, JPY;
  Jan, January; Feb, February; Mar, March; Apr, April; Jun, June; Jul, July; Aug, August; Sep, Sept, September; Oct, October; Nov, November; Dec, December;
  Mon, Monday; Tue, Tues, Tuesday; Wed, Wednesday; Thu, Thurs, Thursday; Fri, Friday; Q1, first quarter; Q2, second quarter; Q3, third quarter; Q4, fourth quarter;
  US, USA, U.S, United States, America, American; American, US citizen; UK, United Kingdom, Britain, British; EU, European Union; UN, United Nations; NYC, New York City, New York;
  WW2, WWII, World War 2, World War II, World War Two, Second World War; WW1, WWI, World War 1, World War I, World War One, First World War; Mount, Mt;
  JS, JavaScript; TS, TypeScript; Postgres, PostgreSQL; K8s, Kubernetes; Node, Node.js, NodeJS; Mac, macOS, MacBook; PowerPoint, PPT; VS Code, Visual Studio Code;
  Excel, Microsoft Excel, MS Excel; Word, Microsoft Word, MS Word; Teams, Microsoft Teams, MS Teams; Chrome, Google Chrome; Instagram, Insta, IG; Facebook, FB;
  CSV, CSV file; PDF, PDF file, PDF document; JPG, JPEG; SQL, SQL query, SQL statement; HR, human resources; AI, artificial intelligence; ML, machine learning;
  VAT, value added tax; ROI, return on investment; CEO, chief executive; CV, resume, résumé; TV, television; PC, computer; 2FA, two factor authentication; URL, web address`;

const verbs = `
  write, draft, compose, write up, draw up, put together, knock up, whip up, come up with, create, make, generate, produce, prepare, give me a, give me an, i need a, i need an, need a, i want a, i would like a;
  suggest, recommend, propose, come up with, brainstorm, think of, give me, suggestion, recommendation, idea, i need, what are some; create, make, set up; make a, build a, create a; design a, create a;
  draw, sketch, mock up; draw, make, create, show me, give me; build, construct, erect; found, establish, start; set, set up, configure; make, cook, prepare;
  chart, graph, plot, diagram, visualize, draw a chart, draw a graph, make a chart, make a graph, create a chart;
  summarize, summary, sum up, recap, write a summary, tldr, tl dr, gist, rundown, overview; analyze, analysis, examine; describe, description; rewrite, reword, rephrase, paraphrase;
  calculate, compute, work out, figure out, determine, calculation; calculate the, find the, get the; find, locate, look up, search for, look for, track down; find, identify, spot, detect;
  check, verify, confirm; check if, check whether, test if, test whether, tell if, tell whether, know if, know whether, see if, find out if; check, see, find out, determine; check, review, look over, go over; see, view, show, display, list;
  fix, repair, mend, sort out; fix, solve, resolve, troubleshoot; fix, correct; handle, deal with, cope with, manage; remove, delete, get rid of, erase; remove, strip, eliminate;
  add, insert, put; change, modify, alter, edit, adjust, amend; change, switch, swap; replace, change, swap out; substitute, replacement, alternative, use instead of, use in place of;
  convert, turn, change, transform, conversion; combine, merge; join, concatenate, combine; split, divide, separate, break up, split up; sort, order, rank, arrange; copy, duplicate;
  start, begin, commence, kick off, get started; start, launch, start up; end, finish, come to an end, conclude; finish, complete; stop, halt; stop, quit, give up; exit, quit, get out of; kill, terminate;
  prevent, avoid, stop; enable, turn on, switch on, activate; disable, turn off, switch off, deactivate; restart, reboot; shut down, power off, turn off; close, shut; run, execute;
  log in, sign in, log on, login, log into, sign into; log out, sign out, log off; sign up, register, enrol, enroll; connect, hook up, link; access, get into, get access; read, load, import, read in;
  extract, unpack, unzip, decompress; undo, roll back, take back; restore, recover, get back, retrieve; keep, retain, preserve; keep, last, stay good, stay fresh; loop, iterate, loop through, iterate over, loop over;
  buy, purchase; get, obtain, receive, acquire; get, entitled to; get, travel, go; visit, travel to, go to, trip to; take, bring, carry; pack, bring; depart, set off; book, reserve; booking, reservation; 
  choose, pick, select, decide on; ask, request, ask for; apply for, request, put in for; submit, file, hand in, send in, turn in; fill in, fill out, complete; claim, claim back, reclaim;
  approve, authorize, sign off, approval; reject, decline, turn down, refuse; cancel, call off; postpone, put off, push back, delay; move, reschedule, shift; schedule, arrange, set up, book; plan, organize;
  contact, reach, get in touch, reach out, get hold of; talk, speak; contact, talk to, speak to; named, called; call, phone, ring; reply, respond, answer, response; tell, inform, notify; apologize, apology, say sorry; thank, thank you; invite, invitation;
  rise, increase, go up, grow, climb, growth, hike; fall, drop, decrease, decline, go down, come down, dip; increase, raise, boost, grow; reduce, lower, cut, decrease, bring down, cut down on;
  drop row, remove row, delete row; clear, empty; patch, repair; extract, pull out; move, transfer; mute, silence; break, snap; come off, fall off; come out, turn out; use, consume;
  depend, dependent, rely; succeed, successor; precede, predecessor; cut down, trim down; fall asleep, get to sleep; carry over, carry forward, roll over;
  reply, write a reply, draft a reply, write a response, draft a response; cite, reference; renew, renewal; arrive, show up, turn up; tidy, tidy up, clean up; leak, drip;
  improve, raise, increase; pass, send; pair, go; remove duplicate, dedupe, deduplicate; die, be killed, were killed; plot, make, draw, create;
  improve, enhance, boost, get better at; speed up, accelerate, faster, quicker; shorten, shorter, cut down, trim, condense; simplify, simpler; affect, impact, influence, effect; cause, lead to, result in;
  earn, make, get paid; earn, make, generate, bring in; spend, spending, expenditure; pay, cover; pay back, repay, pay off; hire, recruit, take on; fire, dismiss, sack; resign, quit;
  responsible for, in charge of, handle, look after; lead, head, manage, in charge of; care for, look after, take care of; work, function, operate; help, assist; allow, permit, let; ban, prohibit, forbid;
  forecast, predict, projection; learn, pick up; study, revise; practice, practise; live, reside; die, pass away, death; happen, occur, take place; include, contain, cover; made of, made from, consist of, composed of;
  clean, wash; unblock, unclog; blocked, clogged; defrost, thaw; reheat, warm up, heat up; prune, cut back, trim; install, fit, put in; hang, put up; throw away, dispose of, discard, throw out;
  exercise, work out, workout; relieve, ease, soothe, alleviate; treat, treatment; ship, dispatch, send out; expire, run out, expiry, expiration; track, monitor, keep track of; turn, go, become, get; border, neighbor, share a border with;
  write, author, writer; invent, inventor; paint, painter; found, founder; compose, composer; direct, director; create, creator; own, owner; win, winner; use, utilize, make use of; used for, purpose, point of`;

const things = `
  employee, staff, worker, staff member, member of staff, personnel; new hire, new starter, new employee, new joiner; manager, boss, supervisor, line manager; colleague, coworker; candidate, applicant;
  customer, client; supplier, vendor; company, firm, business, organization; store, shop; department, dept; salesperson, sales rep, rep, salespeople, sales representative; competitor, rival; product, item;
  how expensive, price, cost, pricing; salary, pay, wage; raise, pay rise, pay raise, salary increase, pay increase; job, role, position; job ad, job advert, job posting, job listing; duty, responsibility; ad, advert, advertisement; slogan, tagline, strapline;
  vacation, holiday, annual leave, paid leave, PTO, paid time off, time off; public holiday, bank holiday; work from home, work remotely, remote work, WFH, home office; sick, ill, unwell;
  policy, rule, guideline; contract, agreement; deadline, due date, due, cutoff; goal, objective, aim, target; schedule, timetable; opening hours, opening times, business hours; fee, charge; invoice, bill;
  expense, expenditure, spending, outgoings; late, delayed; overdue, past due; unpaid, outstanding, not paid, not been paid; stock, inventory; stock, share; out of stock, sold out; parcel, package; refund, money back;
  benefit, advantage, upside, pros; drawback, disadvantage, downside, cons; risk, danger, hazard; problem, issue, trouble; error, mistake; typo, spelling mistake, spelling error; result, outcome; example, sample; type, kind, sort;
  row, record, entry; column, field; duplicate, dupe, repeated; distinct, unique, different; outlier, anomaly, unusual value, extreme value; stand out, stick out, jump out, notable, noteworthy, unusual, striking, odd, strange, weird;
  missing value, empty cell, blank cell, missing data, blanks; correlation, correlate, relationship, related; quantity, qty; keyword, key term; key, main, major, principal, primary; key point, main point, takeaway, key takeaway;
  spreadsheet, sheet, worksheet; document, doc; documentation, docs; folder, directory, dir; database, db; repository, repo; app, application; configuration, config, settings; dictionary, dict; integer, int; variable, var;
  environment, env; regex, regular expression, regexp; parameter, param; administrator, admin; developer, dev, programmer; production, prod; information, info, details; statistics, stats; math, maths, mathematics;
  email, mail, e mail; email, email address; message, note, msg; website, site; page, web page; picture, image, photo, pic, photograph; movie, film; presentation, slide deck, deck, slides; paragraph, para; introduction, intro;
  title, headline; tip, trick, advice; decimal, decimal place; prime, prime number; dropdown, drop down, dropdown list, dropdown menu; double sided, two sided;
  negative review, bad review; age group, age bracket, age range; jumper, sweater; trousers, pants; nappy, diaper; carat, karat; aluminum, aluminium; people, folk;
  bullet, bullet point; first name, forename; LA, Los Angeles; font, typeface; color palette, color scheme, palette; screen, display; shortcut, keyboard shortcut, hotkey; phone, mobile, mobile phone, cell phone, smartphone; phone, telephone; microphone, mic; sound, audio;
  child, children, kid; teenager, teen; people, anybody, anyone; someone, somebody, a person; gender, sex; top row, first row; amp, ampere; out of office, out of office reply, out of office message, auto reply, automatic reply;
  baby, infant; man, men; woman, women; mother, mom, mum; father, dad; beginner, novice, newbie; student, pupil; university, uni; exam, test; doctor, physician, GP; vet, veterinarian; lawyer, attorney, solicitor;
  symptom, sign; medicine, medication, drug, meds; dose, dosage; flu, influenza; vaccine, vaccination, jab; hurt, ache, pain, sore; stomach, belly, tummy; tooth, teeth; mouse, mice; leaf, leaves; knife, knives; shelf, shelves; carb, carbohydrate;
  country, nation; capital, capital city; mountain, peak; world, earth; abroad, overseas; trip, journey, trip to; luggage, baggage, bag; hand luggage, carry on, cabin bag, hand baggage; plane, airplane, aeroplane, aircraft; flight, fly; taxi, cab;
  car, automobile; bike, bicycle; truck, lorry; petrol, gasoline; tire, tyre; subway, metro, underground; car park, parking lot; house, home; flat, apartment; tenant, renter; lift, elevator; garden, yard; lawn, grass; tap, faucet;
  toilet, loo, restroom; fridge, refrigerator; washing machine, washer; stove, hob; sofa, couch; socket, outlet; rubbish, trash, garbage; mold, mould; gray, grey; license, licence; program, programme; autumn, fall; gift, present;
  vegetable, veg, veggie; dinner, supper, evening meal; coffee shop, cafe, café; birthday, bday; story, tale; pharmacy, drugstore, chemist; postcode, zip code, postal code; surname, last name, family name; boil, boiling point; melt, melting point;
  big, large; small, little; fast, quick, quickly, rapid; slow, slowly, sluggish; easy, simple; hard, difficult, tough; cheap, inexpensive, affordable, low cost; expensive, costly, pricey; short, brief, concise, briefly, quick;
  funny, humorous, amusing, witty; polite, courteous, politely; casual, informal; angry, furious, irate; unhappy, dissatisfied; good, decent, nice; bad, poor; bad, harmful; toxic, poisonous; dangerous, unsafe, risky; safe, safely, ok, okay;
  wrong, incorrect; right, correct; same, identical; whole, entire, full; high in, rich in; broken, not working, faulty; important, matter, importance; automatic, automatically, auto; in simple terms, in plain english, in plain language, in layman terms, simply`;

export const sayings = [unitsAndNames, verbs, things].join(';');
