/** Requests in plain words: the lead calls typed skills, and the verdict follows from its calls. */
import { expect, test } from 'vitest';
import * as z from 'zod';
import { describeToolCommand } from '../../../client/tools/index.ts';
import { defineAgent, reportTeam } from '../../../client.ts';
import { listInstructions } from '../../../protocol/attention/index.ts';
import { matchSteps } from '../../../protocol/job/steps.ts';
import { both, code, hotel, inTravelMesh, list, taxi } from './travel.ts';

const two = 'Look up the code of the city Lisbon, and then find a hotel in that city';

test('a job is complete if and only if each planned step has run', () =>
  inTravelMesh(async ({ mesh, script, ran, names, typed, lead, ask }) => {
    const skills = ['north', 'south', 'east'].map((side) => `${side}_meter`);
    let fates: readonly string[] = [];
    const failIfFated = (at: number) => () => {
      if (fates[at] === 'fails') throw new Error('It is broken.');
    };
    await mesh.start(
      ...skills.map((name, at) => typed(name, name, `Reads the ${name}`, { work: failIfFated(at) })),
    );
    await lead([]);

    const kinds = ['runs', 'fails', 'is skipped', 'has no skill'];
    for (let count = 0; count < kinds.length ** 2; count++) {
      fates = [kinds[count % 4]!, 'runs', kinds[Math.floor(count / 4)]!];
      ran.length = 0;
      script.steps = skills.map((skill, at) => ({
        skill: fates[at] === 'has no skill' ? `passport_${at}` : skill,
        input: () => ({ id: 'today' }),
        isSkipped: fates[at] === 'is skipped',
      }));

      const { end, open, result } = await ask(
        'Read the north meter, and read the south meter, and read the east meter',
      );
      const haveRun = skills.map((name) => names().includes(name));
      expect(haveRun, fates.join()).toEqual(fates.map((fate) => fate === 'runs'));
      expect(reportTeam(result.view)!.steps.map(({ hasRun }) => hasRun)).toEqual(haveRun);
      expect(open).toHaveLength(3 - ran.length);
      expect(end).toBe(ran.length === 3 ? 'complete' : 'incomplete');
    }
  }));

test.for([
  ['fails', 'incomplete'],
  ['runs', 'complete'],
])('if a call that the plan has left out %s, the job is %s', ([fate, expected]) =>
  inTravelMesh(async ({ mesh, script, typed, atlas, lead, ask }) => {
    function work(): void {
      if (fate === 'fails') throw new Error('It is broken.');
    }
    await mesh.start(atlas(), typed('hotels', hotel.skill, 'Finds a hotel in a city', { work }));
    await lead([code, hotel]);
    script.plan = { action: 'call', steps: [{ task: 'Look up the code', tool: 'atlas/city_code' }] };

    expect((await ask(two)).end).toBe(expected);
  }),
);

test('a value passes between two typed skills, and the answer says where they ran', () =>
  inTravelMesh(async ({ mesh, script, ran, atlas, hotels, taxis, lead, ask }) => {
    await mesh.start(atlas(), hotels(), taxis());
    await lead([code, hotel]);
    const { outcome, text, result } = await ask(two);

    expect(script.prompts[0]).toContain('atlas/city_code(id) -> result');
    expect(ran).toEqual([
      ['city_code', 'Lisbon'],
      ['hotel_search', 'city_code-1234'],
    ]);
    expect(outcome).toBe('answered');
    const [first, second] = reportTeam(result.view)!.calls.map(({ machines }) => machines[0]);
    expect(first).not.toBe(second);
    expect(text).toContain(`Skills that ran: atlas/city_code on ${first}; hotels/hotel_search on ${second}.`);
  }));

test('only the step that no agent has is missing', () =>
  inTravelMesh(async ({ mesh, names, taxis, lead, ask }) => {
    await mesh.start(taxis());
    await lead([taxi, { skill: 'renew_passport' }]);
    const { open } = await ask('Book a taxi to the airport for 7:00, and then renew my passport');

    expect(names()).toEqual(['taxi_booking']);
    expect(open).toEqual([expect.stringContaining('renew passport')]);
  }));

test.for([true, false])('a part that a plan calls missing is searched for (tools: %s)', (tools) =>
  inTravelMesh(async ({ mesh, script, names, taxis, lead, ask }) => {
    await mesh.start(taxis());
    await lead([taxi], { model: { tools } });
    script.plan = { action: 'split', missing: ['book a taxi', 'xylophone tuning'] };
    const { open } = await ask('Book a taxi to the airport for 7:00');

    expect(names()).toEqual(tools ? ['taxi_booking'] : []);
    expect(open).toEqual([
      ...(tools ? [] : [expect.stringContaining('ampmesh call taxis/taxi_booking')]),
      'Missing: xylophone tuning (no agent in the mesh has this skill).',
    ]);
  }),
);

test('a lead calls a text skill beside a typed one', () =>
  inTravelMesh(async ({ mesh, script, ran, taxis, guide, lead, ask }) => {
    await mesh.start(taxis(), guide());
    await lead([list, taxi]);
    expect((await ask(both)).outcome).toBe('answered');
    expect(ran).toEqual([
      ['packing_list', 'Lisbon'],
      ['taxi_booking', '7:00'],
    ]);

    // The text skill has made way for this lead.
    script.steps = [];
    expect((await ask(both)).end).toBe('incomplete');
  }));

test('without an LLM, the answer names the skill that has not run, and its command', () =>
  inTravelMesh(async ({ mesh, names, atlas, hotels, taxis, guide, ask }) => {
    await mesh.start(atlas(), hotels(), taxis(), guide());
    const { end, open } = await ask(both);
    expect([end, names()]).toEqual(['incomplete', ['packing_list']]);
    expect(open).toEqual([expect.stringContaining(`ampmesh call taxis/taxi_booking '{"id":"…"}'`)]);

    await expect(
      ask('Look up the code of a city, and then book a taxi to the airport'),
    ).rejects.toMatchObject({
      code: 'AMP-1406',
      facts: { skills: ['atlas/city_code', 'taxis/taxi_booking'] },
    });
  }));

test.for([
  ['a request that fits it alone', 'Write a packing list for Lisbon', {}],
  [
    'material that mentions a typed skill',
    'Write a packing list: I will fly to Graz. Then I book a taxi to the airport.',
    {},
  ],
  ['a piece that mentions a typed skill', 'Write a packing list for Lisbon, for a taxi to the airport', {}],
  [
    'an opening that fits a typed skill',
    'My taxi to the airport: write a packing list, a packing list for Lisbon',
    {},
  ],
  ['a typed skill that is hidden from LLMs', both, { llm: 'hide' }],
  ['a typed skill with another audience', both, { audience: ['nobody'] }],
] as const)('a text skill answers without an LLM call, with %s', ([, query, terms]) =>
  inTravelMesh(async ({ mesh, script, ran, taxis, guide, lead, ask }) => {
    await mesh.start(taxis(terms), guide());
    expect((await ask(query)).outcome).toBe('answered');

    await lead([list, taxi]);
    expect((await ask(query)).outcome).toBe('answered');
    expect(ran).toEqual([0, 1].map(() => ['packing_list', query]));
    expect(script.prompts).toEqual([]);
  }),
);

test.for([
  'Find a hotel in a city by its code, plus packing list',
  'Find a hotel in a city by its code: the code is LIS. Bring a packing list.',
])('a text skill that fits only a piece of %j makes way for a lead', (query) =>
  inTravelMesh(async ({ mesh, names, hotels, guide, lead, ask }) => {
    await mesh.start(hotels(), guide());
    await lead([{ ...hotel, input: () => ({ id: 'LIS' }) }, list]);
    expect([(await ask(query)).end, names()]).toEqual(['complete', [hotel.skill, list.skill]]);
  }),
);

test.for([
  'Write a packing list. Book a taxi to the airport.',
  'Write a packing list for my week in Lisbon. I leave on Monday. Book a taxi to the airport.',
])('the last sentence of %j is a step, and no material', (query) =>
  inTravelMesh(async ({ mesh, taxis, guide, ask }) => {
    await mesh.start(taxis(), guide());
    expect((await ask(query)).end).toBe('incomplete');
  }),
);

test('a text skill with two steps in its description does not take a request with another one', () =>
  inTravelMesh(async ({ mesh, plain, taxis, ask }) => {
    await mesh.start(taxis(), plain('guide', list.skill, 'Writes a packing list and weighs the luggage'));
    expect((await ask(both)).end).toBe('incomplete');
  }));

test('only a lead decides between a text skill and a typed one that fit alike', () =>
  inTravelMesh(async ({ mesh, names, typed, guide, lead, ask }) => {
    await mesh.start(guide(), typed('stored', 'packing_lists', 'Writes a packing list'));
    const query = 'Write a packing list for Lisbon, and write a packing list for Graz';
    expect([(await ask(query)).end, names()]).toEqual(['complete', ['packing_list']]);

    await lead([{ skill: 'packing_lists', input: () => ({ id: 'Graz' }) }]);
    expect([(await ask(query)).end, names()]).toEqual(['complete', ['packing_list', 'packing_lists']]);
  }));

test('a step is not taken for done if well-tried agents rank before the skills that fit it best', () =>
  inTravelMesh(async ({ mesh, ran, names, typed, plain, guide, ask }) => {
    const places = [0, 1, 2, 3, 4, 5];
    const newcomers = places.map((at) => typed(`stand-${at}`, `taxi_${at}`, 'Books a taxi to the airport'));
    const wellTried = places.map((at) => {
      const { skills: rides = [] } = typed('cabs', `ride_${at}`, 'Books a taxi to the airport or the port');
      const { skills: poems = [] } = plain('poet', `poem_${at}`, 'Composes a poem');
      return defineAgent({ name: `cabs-${at}`, skills: [...rides, ...poems] });
    });
    const started = await mesh.start(...wellTried);
    await mesh.start(guide(), ...newcomers);
    for (let round = 0; round < 8; round++) {
      for (const { agent } of started) await ask(`Compose poem ${round}`, { only: [agent.did] });
    }
    ran.length = 0;

    const { end, open } = await ask(both);
    expect([end, names()]).toEqual(['incomplete', ['packing_list']]);
    expect(open).toEqual([expect.stringContaining('may fit "book a taxi to the airport for 7:00"')]);
  }));

test.for([
  [4, 'restaurant_tips', 0],
  [5, 'restaurants_0', 3],
] as const)(
  'if %i typed skills fit a single clause better than a text skill, %s runs',
  ([length, skill, promptCount]) =>
    inTravelMesh(async ({ mesh, script, names, typed, plain, lead, ask }) => {
      const finders = Array.from({ length }, (_, at) =>
        typed(`finder-${at}`, `restaurants_${at}`, 'Finds restaurants in a city'),
      );
      await mesh.start(
        plain('tips', 'restaurant_tips', 'Finds restaurants and hotels in a city'),
        ...finders,
      );
      const query = 'Find restaurants in Dallas';
      expect([(await ask(query)).end, names()]).toEqual(['complete', ['restaurant_tips']]);

      await lead([{ skill: 'restaurants_0', input: () => ({ id: 'Dallas' }) }]);
      expect([(await ask(query)).end, names()]).toEqual(['complete', ['restaurant_tips', skill]]);
      expect(script.prompts).toHaveLength(promptCount);
    }),
);

test('a text skill answers beside a typed one with nearly its description', () =>
  inTravelMesh(async ({ mesh, names, typed, plain, ask }) => {
    await mesh.start(
      plain('writer', 'translate', 'Translates a text into French'),
      typed('stored', 'stored', 'Translates a stored invoice into French'),
    );
    expect((await ask('Translate the invoice into French')).outcome).toBe('answered');
    expect(names()).toEqual(['translate']);
  }));

test.for([
  ['its file says so', { tools: false }],
  [
    'its server says so',
    {
      tools: undefined,
      call: Object.assign(async () => ({ text: '' }), { canCallTools: async () => false }),
    },
  ],
] as const)('the text skill runs if the only LLM cannot call tools, and %s', ([, model]) =>
  inTravelMesh(async ({ mesh, names, taxis, guide, lead, ask }) => {
    await mesh.start(taxis(), guide());
    await lead([list, taxi], { model: model as never });
    expect([(await ask(both)).end, names()]).toEqual(['incomplete', ['packing_list']]);
  }),
);

test('a question that needs no skill pays for no schema', () =>
  inTravelMesh(async ({ mesh, script, atlas, hotels, lead, ask }) => {
    await mesh.start(atlas(), hotels());
    await lead([]);
    expect((await ask('What is a city code?')).outcome).toBe('answered');
    expect(script.prompts.map((prompt) => prompt.includes('arguments: '))).toEqual([false, false]);
  }));

test('the suggested command has quotes only where the field takes text', () => {
  const input = z.object({
    city: z.string(),
    nights: z.int(),
    price: z.number().nullable(),
    pets: z.boolean(),
    guests: z.array(z.string()),
    card: z.object({ id: z.string() }),
    note: z.string().optional(),
  });
  const tool = { id: 'hotels/book', inputSchema: z.toJSONSchema(input) };
  expect(describeToolCommand(tool)).toBe(
    `ampmesh call hotels/book '{"city":"…","nights":…,"price":…,"pets":…,"guests":[…],"card":{…}}'`,
  );
});

test.for([
  ['repeats', 'The hotel says "all 48 rooms are taken until 2027-06-01".', false],
  ['changes', 'The hotel says "all 52 rooms are taken until 2027-06-01".', true],
] as const)('an answer that %s the error of a skill', ([, answer, isMarked]) =>
  inTravelMesh(async ({ mesh, script, typed, atlas, lead, ask }) => {
    function work(): void {
      throw new Error('All 48 rooms are taken until 2027-06-01.');
    }
    await mesh.start(atlas(), typed('hotels', hotel.skill, 'Finds a hotel in a city', { work }));
    await lead([code, hotel]);
    script.answer = answer;

    const { end, text } = await ask(two);
    expect([end, text.includes('(unsupported)')]).toEqual(['incomplete', isMarked]);
  }),
);

test('a described part for a typed skill names its fields', () =>
  inTravelMesh(async ({ mesh, names, taxis }) => {
    await mesh.start(taxis());
    const description = 'Book a taxi to the airport for 7:00';
    await expect(mesh.user.formCoalition({ goal: 'Travel', parts: { ride: description } })).rejects.toThrow(
      /taxi_booking.* id\..*\{ description, input \}.*`ask`/,
    );

    await mesh.user.formCoalition({
      goal: 'Travel',
      parts: { ride: { description, input: { id: '7:00' } } },
    });
    expect(names()).toEqual(['taxi_booking']);
  }));

test.for([
  ['two steps with one tool need two calls', ['a', 'a'], [{ tool: 'a' }], [true, false]],
  ['a retry serves its step', ['a'], [{ tool: 'a', error: 'x' }, { tool: 'a' }], [true]],
  ['a later failure undoes nothing', ['a'], [{ tool: 'a' }, { tool: 'a', step: 0, error: 'x' }], [true]],
  ['another tool serves the step that it names', ['a', undefined], [{ tool: 'b', step: 1 }], [false, true]],
  ['a call that names no step serves none', [undefined], [{ tool: 'b' }], [false]],
  ['a planned tool serves its own step', ['a', 'b'], [{ tool: 'a', step: 1 }], [true, false]],
  [
    'a preparing call does not hide a failure',
    ['a'],
    [
      { tool: 'b', step: 0 },
      { tool: 'a', error: 'x' },
    ],
    [false],
  ],
] as const)('%s', ([, tools, calls, haveRun]) => {
  const steps = tools.map((tool) => ({ text: 'A step', tool }));
  const states = matchSteps(
    steps,
    calls.map((call) => ({ ...call, machines: [] })),
  );
  expect(states.map(({ hasRun }) => hasRun)).toEqual(haveRun);
});

test.for([
  [both, 2],
  ['Find a flight to Graz. Book a room there.', 2],
  ['Create the event "Talk: a and b", and then get the price of tea', 2],
  [
    `Summarise the text "${'It was a long day. '.repeat(5)}He said "book a room, and then cancel a flight"."`,
    1,
  ],
  ['Compare the prices of salt and pepper', 1],
  ['Write a list for Lisbon, in the style of a pirate', 1],
  ['Summarise this text: I booked a room. Then I cancelled a flight.', 1],
  ['Summarise this text\nI booked a room. Then I cancelled a flight.', 1],
  ['Summarise the text "I booked a room, and then I cancelled a flight"', 1],
] as const)('the instruction of %j has %i clauses', ([request, count]) => {
  expect(listInstructions(request)).toHaveLength(count);
});
