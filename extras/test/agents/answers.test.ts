/** Natural-language questions about tables: the value is in the first line, or the agent declines. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { answer, entities, summary } from '../../agents/work/index.ts';

const orders = `order_id,date,customer,country,product,qty,unit_price,amount,paid
1001,2024-01-05,Anna Schmidt,Germany,Wall lamp,2,24.50,49.00,yes
1002,2024-01-17,Ben Okafor,Nigeria,Chair,4,89.00,356.00,yes
1003,2024-02-02,Carla Ruiz,Spain,Wall lamp,1,24.50,24.50,no
1004,2024-02-20,Anna Schmidt,Germany,Table,1,310.00,310.00,yes
1005,2024-03-03,Carla Ruiz,Spain,Chair,2,89.00,178.00,yes
1006,2024-03-09,Diego Ruiz,Spain,Table,1,310.00,310.00,no
1007,2024-03-21,Emma Lund,Sweden,Rug,3,65.25,195.75,yes
1008,2024-04-11,Ben Okafor,Nigeria,Rug,1,65.25,65.25,yes
1009,2024-04-19,Carla Ruiz,Spain,Table,2,310.00,620.00,yes
1010,2024-05-30,Emma Lund,Sweden,Chair,6,89.00,534.00,no
`;
const staff = `Name;Dept;Job title;Salary (EUR);Hired;Height (cm);Remote
Ada Novak;IT;Developer;61.500,50;03.02.2019;168;yes
Bruno Keller;IT;Developer;58.000,00;17.09.2021;181;no
Chloé Martin;Sales;Account manager;49.250,00;01.06.2018;172;no
Dario Conti;Sales;Account manager;47.000,00;22.11.2022;;yes
Edda Holm;Sales;Head of sales;78.900,00;11.01.2015;165;no
Farid Amiri;Support;Technician;39.400,00;05.05.2023;177;yes
Greta Wolf;Support;Technician;41.100,00;30.08.2020;170;no
Hugo Silva;IT;Head of IT;83.000,00;14.04.2016;190;no
`;
const lakes = `lake,country,continent,area_km2,max_depth_m,elevation_m,volume_km3
Baikal,Russia,Asia,31722,1642,456,23615
Victoria,Tanzania,Africa,68870,83,1135,2424
Superior,USA,North America,82100,406,183,12100
Tanganyika,Tanzania,Africa,32900,1470,773,18900
Ladoga,Russia,Europe,17891,230,5,908
Vänern,Sweden,Europe,5655,106,44,153
Titicaca,Peru,South America,8372,281,3812,893
Malawi,Malawi,Africa,29600,706,474,8400
`;
const shop = `date,shop,product,units,price
2025-01-03,Faro,Lamp,9,34
2025-01-20,Braga,Soap,7,3.2
2025-02-02,Braga,Lamp,6,34
2025-02-11,Faro,Soap,2,3.2
2025-02-14,Porto,Mug,5,7.5
2025-02-25,Braga,Mug,1,7.5
2025-03-08,Braga,Lamp,3,34
`;
const nations = `country,year,population,jobless_rate,co2_emissions
Norland,2000,5000000,9,40
Norland,2010,5600000,3,44
Sudova,2000,48000000,8,310
Sudova,2010,48100000,7,290
Estia,2000,1400000,4,17
Estia,2010,1300000,6,15
`;
const sales = readFileSync(new URL('../../../examples/data/sales.csv', import.meta.url), 'utf8');

const similarity = (): number => 0;
const fileOf = (name: string, text: string) => ({ name, mediaType: 'text/csv', bytes: Buffer.from(text) });

function ask(question: string, name: string, text: string): string {
  const file = fileOf(name, text);
  return answer.work({ intent: question, attachments: [file], contributions: [], concerns: [] }).markdown;
}

function offerFor(question: string, name: string, text: string) {
  const { bytes, ...fact } = fileOf(name, text);
  return answer.judge(question, [{ ...fact, size: bytes.length, head: bytes }], similarity);
}

/** Each question with what its first line must hold, in this order. */
const questions: Record<
  string,
  readonly [text: string, ...(readonly [question: string, ...held: string[]])[]]
> = {
  'orders.csv': [
    orders,
    ['Which customer bought the most and how much?', 'Carla Ruiz', '822.5'],
    ['who still owes money?', 'Emma Lund', '534', 'Diego Ruiz', '310', 'Carla Ruiz', '24.5'],
    ['who owes us the most?', 'Emma Lund', '534'],
    ['how much is unpaid?', '868.5'],
    ['how many orders does a customer place on average?', '2'],
    ['how much does a customer spend on average?', '528.5'],
    ['was May better than April?', '2024-04', '685.25'],
    ['who spent the least?', 'Diego Ruiz', '310'],
    ['what is the total amount?', '2,642.5'],
    ['total earnings for each country', 'Spain', '1,132.5', 'Germany', '359'],
    ['average unit price by product', 'Table', '310', 'Wall lamp', '24.5'],
    ['How many orders from Spain in March?', '2'],
    ['how many orders were not paid', '3'],
    ['how many of each product?', 'Chair', '3', 'Rug', '2'],
    ['how many chairs were sold?', '12'],
    ['how many different customers are there', '5'],
    ['average amount of paid and unpaid orders', 'no', '289.5', 'yes', '253.429'],
    ['total amount on March 3, 2024', '178'],
    ['what is the average price of a table?', '310'],
    ['average amunt of orders from Spian', '283.125'],
    ['top 3 products by quantity', 'Chair', '12', 'Table', '4', 'Rug', '4'],
    ['what share of the orders came from Spain?', '40 %'],
    ['What percentage of the revenue comes from Germany?', '13.59 %'],
    ['which month had the highest revenue?', '2024-04', '685.25'],
    ['how many orders over 300', '5'],
    ['how much did Anna spend?', '359'],
    ['what was the last order?', '2024-05-30', 'Emma Lund'],
    ['average order value for tables and for chairs', 'Table', '413.333', 'Chair', '356'],
  ],
  'staff.csv': [
    staff,
    ['who earns the most?', 'Hugo Silva', '83,000'],
    ['average wage per department', 'IT', '67,500.17', 'Support', '40,250'],
    ['which department pays the highest average salary?', 'IT', '67,500.17'],
    ['how many people work in IT?', '3'],
    ['how tall is Hugo Silva in feet?', '6.234 feet', '190 cm'],
    ['who was hired last?', 'Farid Amiri'],
    ['how many people earn less than 50,000 euros?', '4'],
    ['how many were hired between 2018 and 2020?', '3'],
    ['median pay of developers', '59,750.25'],
    ['difference between the highest and the lowest salary', '43,600'],
    ["what is Bruno Keller's job?", 'Developer'],
    ['who does not work remotely?', 'Bruno Keller', 'Hugo Silva'],
    ['whose height is missing?', 'Dario Conti'],
    ['the three lowest salaries', 'Farid Amiri', 'Greta Wolf', 'Dario Conti'],
  ],
  'lakes.csv': [
    lakes,
    ['What is the median of max_depth_m in the attached list of lakes?', '343.5'],
    [
      'which country has the deepest lakes on average over all the continents, and what that average was?',
      'Russia',
      '936',
    ],
    ['what is the largest lake in Africa?', 'Victoria', '68,870'],
    ['deepest lake outside Asia', 'Tanganyika', '1,470'],
    ['how many lakes are bigger than 30000 km2', '4'],
    ['second deepest lake', 'Tanganyika', '1,470'],
    ['which lakes are deeper than 1 km?', 'Baikal, Tanganyika'],
    ['area of Vanern in square miles', '2,183.41'],
    ['average depth of African lakes', '753'],
    ['which countries have more than one lake?', 'Russia', '2', 'Tanzania', '2'],
    ['which country has the most lakes', 'Russia, Tanzania', '2'],
    ['how many lakes are not in Africa', '5'],
    ['what share of the total volume does Baikal hold?', '35.04 %'],
  ],
  'shop.csv': [
    shop,
    ['which shop sold the most units?', 'Braga', 'total units', '17'],
    ['how many units did each shop sell in february?', 'Braga', '7', 'Porto', '5', 'Faro', '2'],
    ['which shop has the highest price?', 'Braga', 'average price', '19.675'],
    ['hi! quick one for the monday meeting - which shop sold the least altogether', 'Porto', '5'],
    ['my boss wants to know how much money we made', 'units × price', '685.8'],
    ['which shop sold the most lamps', 'Faro, Braga', '9'],
    ['which shop sold the most lamps and which sold the most mugs?', 'Faro, Braga', '9'],
    ['how many products did each shop sell?', 'Braga', '17', 'Faro', '11', 'Porto', '5'],
    ['how many products does each shop sell?', 'Braga', '3', 'Faro', '2', 'Porto', '1'],
  ],
  'nations.csv': [
    nations,
    ['what is the population of Estia?', '1,300,000'],
    ['which country grew the most?', 'Norland', 'from the first to the last year', '600,000'],
    ["which country's emissions fell the most", 'Sudova', '-20'],
    ['which country has the highest jobless rate', 'Sudova', 'average', '7.5'],
  ],
  'sales.csv': [
    sales,
    ['how many orders were there in November 2024?', '60'],
    ['average temperature in fahrenheit in July 2024', '68.02'],
    ['total ad spend in the first quarter of 2025 for each product', 'water', '2,487.77'],
    ['how many orders have no temperature?', '51'],
    ['which weekday has the most orders?', 'Monday', '158'],
    ['how much did revenue grow from 2024 to 2025', 'fell by', '63,784.54', '52.53 %'],
    ['total revenue in the last month', 'June 2025', '11,300.02'],
    ['correlation between temperature and units', '-0.0331'],
    ['what share of orders is from the north, per product?', 'lemonade', '26.87 %', 'water', '19.65 %'],
  ],
};

describe.each(Object.entries(questions))('%s', (name, [text, ...asked]) => {
  test.each(asked.map(([question, ...held]) => ({ question, held })))('$question', ({ question, held }) => {
    const line = ask(question, name, text).split('\n')[0]!;
    let rest = line;
    for (const figure of held) {
      // The whole figure: "3" is not found in "13.5".
      const at = rest.search(new RegExp(`(?<![\\d.,])${figure.replaceAll('.', '\\.')}(?![.,]?\\d)`));
      expect(at, `${figure} in: ${line}`).toBeGreaterThanOrEqual(0);
      rest = rest.slice(at + figure.length);
    }
    expect(offerFor(question, name, text)?.suffices).toBe(true);
  });
});

test('two questions in one sentence each get an answer and an interpretation', () => {
  const text = ask('How many lakes are in Russia and which is the deepest of them?', 'lakes.csv', lakes);
  const [first, , second] = text.split('\n');
  expect(first).toContain('**2** lakes where country is Russia');
  expect(second).toMatch(/1,642 m.*Baikal/);
  expect(text).toMatch(/\*Understood: number of lakes where country is Russia .*largest first/);
});

test('of two questions the one that cannot be read is named, and the other answered', () => {
  const text = ask('Which shop sold the most units and what colour is the shop sign?', 'shop.csv', shop);
  expect(text).toMatch(/^\*\*Braga\*\* .*\*\*17\*\*\. I left open “what colour is the shop sign”/);
});

test('what was done the most is counted, also within a month', () => {
  const rows = Array.from(
    { length: 30 },
    (_, at) => `2025-05-${10 + (at % 9)},${at % 3 ? 'Court 1' : 'Hall'},${at % 3 ? 8 : 40}`,
  );
  const csv = `Date,Court,Fee\n${rows.join('\n')}\n`;
  for (const question of ['which court was booked the most?', 'which court was booked the most in May?']) {
    expect(ask(question, 'bookings.csv', csv)).toMatch(/^\*\*Court 1\*\* .*\*\*20\*\*/);
  }
});

test('the average per receipt is one figure, and receipts are no money', () => {
  const rows = Array.from(
    { length: 120 },
    (_, at) => `${at % 2 ? 'North' : 'South'},${10_232 + (at >> 1)},${at % 2 ? 4 : 6}`,
  );
  const csv = `Branch,Receipt,Total\n${rows.join('\n')}\n`;
  expect(ask('average amount per receipt', 'till.csv', csv)).toMatch(
    /^Average total Total for each Receipt: \*\*10\*\*/,
  );
  expect(ask('which branch sold the most', 'till.csv', csv)).toMatch(/^\*\*South\*\*.*\*\*360\*\*/);
});

test('the average per customer divides by their number where each row has it', () => {
  const rows = Array.from({ length: 60 }, (_, at) => `${['A', 'B'][at % 2]},${50 + at},${(50 + at) * 17.5}`);
  const csv = `Branch,Customers,Takings\n${rows.join('\n')}\n`;
  expect(ask('what is the average sale per customer?', 'year.csv', csv)).toContain('**17.5**');
});

test('repeated measurements are averaged over a year, not summed', () => {
  const rows = Array.from(
    { length: 24 },
    (_, at) => `${2020 + Math.floor(at / 12)}-${(at % 12) + 1}-01,${410 + at}`,
  );
  const csv = `date,CO2\n${rows.join('\n').replace(/-(\d)-/g, '-0$1-')}\n`;
  expect(ask('what was the co2 in 2020?', 'air.csv', csv)).toMatch(/^Average CO2 .*\*\*415\.5\*\*/);
});

test('a unit that the column cannot be put into is said, and nothing converted', () => {
  const text = ask('average salary in dollars', 'staff.csv', staff);
  expect(text).toMatch(/^Average Salary \(EUR\): \*\*€57,268\.81\*\*/);
  expect(text).toContain('Not converted to $');
});

test.each([
  'what stands out in this data?',
  'draw a chart of revenue per month',
  'how many blue chairs were sold?',
  'average price of expensive orders',
  'who is the oldest customer?',
  'average amount of women',
  'book a flight to NYC',
  'which CRM is the best for a small company?',
])('no offer is made for what the table does not contain: %s', (question) => {
  expect(offerFor(question, 'orders.csv', orders)).toBeNull();
});

test('a name that is not in the table is reported, not counted as zero', () => {
  expect(offerFor('how many orders from Atlantis?', 'orders.csv', orders)).not.toBeNull();
  expect(ask('how many orders from Atlantis?', 'orders.csv', orders)).toContain('nothing called “Atlantis”');
});

test.each([
  ['how many orders were paid late?', 'late'],
  ['how much did Anna cancel?', 'cancel'],
])('a word that the figure ignores is mentioned first: %s', (question, word) => {
  expect(ask(question, 'orders.csv', orders)).toMatch(new RegExp(`^The table has nothing called “${word}”`));
});

test('nobody owes a cancelled invoice', () => {
  const rows = 'Acme,100,paid\nAcme,20,open\nBorg,3,overdue\nBorg,4000,cancelled\n'.repeat(3);
  expect(ask('how much is outstanding?', 'invoices.csv', `client,gross,status\n${rows}`)).toContain('**69**');
});

test('a total dominated by one likely typo names its row, and other totals do not', () => {
  const text = `member,fee\n${'Ann,12\nTom,18\n'.repeat(12)}Ann,1800\n`;
  expect(ask('total fee of Ann', 'fees.csv', text)).toContain('Check row 26');
  expect(ask('total fee of Tom', 'fees.csv', text)).not.toContain('Check row');
});

const char = `Dear all, see https://en.wikipedia.org/wiki/Mesh_(network)?a=1&b=2#top, (www.example.org/a_b_c) and notes.md.
The very long one is https://example.com/${'path/'.repeat(30)}end. Write to help@example.org by 3 May 2025.

The mesh grows by a node each week. Every node of the mesh keeps the files of its agents. When a node of the mesh fails,
its agents go to another node. The weather was fine. Nobody has to restart the agents when a node fails.
`;
const inChar = [{ name: 'message.txt', mediaType: 'text/plain', bytes: Buffer.from(char) }];

function askChar(module: typeof entities, intent: string) {
  const facts = inChar.map(({ bytes, ...fact }) => ({ ...fact, size: bytes.length }));
  const { markdown } = module.work({ intent, attachments: inChar, contributions: [], concerns: [] });
  return { markdown, suffices: module.judge(intent, facts, similarity)?.suffices };
}

test('a request for all URLs returns exactly those, complete', () => {
  const { markdown, suffices } = askChar(entities, 'pull out all web addresses');
  expect(suffices).toBe(true);
  expect(markdown.trim().split('\n').slice(2)).toEqual([
    '- https://en.wikipedia.org/wiki/Mesh_(network)?a=1&b=2#top',
    '- www.example.org/a_b_c',
    `- https://example.com/${'path/'.repeat(30)}end`,
  ]);
  expect(askChar(summary, 'pull out all web addresses').suffices).toBeUndefined();
});

test('a text summed up in a few sentences is a few sentences', () => {
  const { markdown, suffices } = askChar(summary, 'sum this up in two sentences');
  expect(suffices).toBe(true);
  expect(markdown.trim().match(/[.!?](?=\s|$)/g)).toHaveLength(2);
  expect(askChar(summary, 'what stands out in these files?').suffices).toBeUndefined();
});
