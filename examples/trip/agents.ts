// Three agents of a trip. None of them knows any other agent, and their data is made up.
import { defineAgent, defineSkill } from 'ampmesh';
import * as z from 'zod';

const codes: Record<string, string> = { lisbon: 'LIS', london: 'LHR', 'new york': 'JFK', tokyo: 'HND' };
const perDollar: Record<string, number> = { USD: 1, EUR: 0.9, GBP: 0.8, JPY: 150 };
const airport = z.string().regex(/^[A-Z]{3}$/, 'expected an airport code');

const airportCode = defineSkill({
  name: 'airport_code',
  description: 'Looks up the airport code of a city, which a flight search needs',
  input: z.object({ city: z.string() }),
  output: z.object({ code: z.string() }),
  readOnly: true,
});

export const atlas = defineAgent({
  name: 'atlas',
  skills: [
    airportCode.handle(({ city }) => {
      const code = codes[city.toLowerCase()];
      if (code === undefined) throw new Error(`No airport is known for ${city}.`);
      return { code };
    }),
  ],
});

const findFlight = defineSkill({
  name: 'find_flight',
  description: 'Finds a flight between two airports on a date',
  input: z.object({ fromCode: airport, toCode: airport, date: z.iso.date() }),
  output: z.object({
    flight: z.string(),
    arrivalDate: z.string(),
    arrivalTime: z.string(),
    dollars: z.number(),
  }),
  readOnly: true,
});

export const airline = defineAgent({
  name: 'airline',
  skills: [
    findFlight.handle(({ date }) => {
      const arrivalDate = new Date(Date.parse(date) + 86_400_000).toISOString().slice(0, 10);
      return { flight: 'AM 209', arrivalDate, arrivalTime: '06:40', dollars: 540 };
    }),
  ],
});

const currency = z.enum(Object.keys(perDollar));
const convertMoney = defineSkill({
  name: 'convert_money',
  description: 'Converts an amount of money into another currency',
  input: z.object({ amount: z.number(), from: currency, to: currency }),
  output: z.object({ amount: z.number() }),
  readOnly: true,
});

export const bank = defineAgent({
  name: 'bank',
  skills: [
    convertMoney.handle(({ amount, from, to }) => ({
      amount: Math.round((amount / perDollar[from]!) * perDollar[to]!),
    })),
  ],
});
