/**
 * A catalogue of skills, with requests whose needed skills are labelled. `INTENT_DATA` names a folder with the six files
 * `*-spec.json` and `*-data.json` of NESTFUL (IBM, Apache 2.0), and `tool.jsonl`, `dev.jsonl`, `test_in_domain.jsonl` and
 * `test_out_domain.jsonl` of Seal-Tools (Wu et al., 2024, Apache 2.0).
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { defineAgent, defineSkill } from '../../../client.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';

export interface CatalogueSkill {
  readonly name: string;
  readonly description: string;
  readonly input: z.ZodObject;
  readonly required: readonly string[];
  readonly outputs: readonly string[];
  readonly isText: boolean;
}

export interface LabelledRequest {
  readonly query: string;
  readonly skills: readonly string[];
}

const fields = z
  .record(z.string(), z.looseObject({ description: z.string().optional(), required: z.unknown().optional() }))
  .catch({});
const specForm = z.object({
  name: z.string(),
  description: z.string(),
  query_parameters: fields,
  arguments: fields,
  output_parameters: fields,
});
const sealToolForm = z.object({
  api_name: z.string(),
  api_description: z.string(),
  parameters: fields,
  required: z.array(z.string()),
  responses: fields,
});
const nestfulRequestForm = z.object({ input: z.string(), output: z.array(z.object({ name: z.string() })) });
const sealRequestForm = z.object({ query: z.string(), calling: z.array(z.object({ api: z.string() })) });

const nestfulSets = ['executable', 'non-executable-glaive', 'non-executable-sgd'];
const sealFiles = { dev: 'dev.jsonl', dev2: 'test_out_domain.jsonl', test: 'test_in_domain.jsonl' } as const;
export type Split = keyof typeof sealFiles;
/** The share of `dev2` in the half of NESTFUL that `dev` does not use. */
const nestfulDev2Count = 50;
const singlesMax = 20;

const toName = (name: string) => name.replaceAll(/[^\w-]/g, '_').slice(0, 44);
const takeEvenly = <One>(all: readonly One[], count: number) =>
  all.length <= count
    ? all
    : Array.from({ length: count }, (_, at) => all[Math.floor((at * all.length) / count)]!);

function toSkill(
  name: string,
  description: string,
  given: z.infer<typeof fields>,
  required: readonly string[],
  outputs: object,
) {
  const shape = Object.entries(given).map(([key, property]) => {
    const field = z.string().describe(cutText(property.description ?? '', 200));
    return [key, required.includes(key) ? field : field.optional()];
  });
  return {
    name: toName(name),
    description: cutText(description, 500),
    input: z.object(Object.fromEntries(shape)),
    required: required.filter((key) => key in given),
    outputs: Object.keys(outputs),
  };
}

/** The splits `dev` and `dev2` were used for tuning. `test` has none of their requests. */
export function readCatalogue(folder: string, split: Split, skillCount: number, requestCount: number) {
  const read = (file: string) => readFileSync(join(folder, file), 'utf8');
  const readLines = <One>(file: string, form: z.ZodType<One>) =>
    read(file)
      .trim()
      .split('\n')
      .map((line) => form.parse(JSON.parse(line)));
  const readSets = <One>(kind: string, form: z.ZodType<One>) =>
    nestfulSets.flatMap((set) => z.array(form).parse(JSON.parse(read(`${set}-${kind}.json`))));

  const nestful = readSets('spec', specForm).map((example) => {
    const given = { ...example.query_parameters, ...example.arguments };
    const required = Object.keys(given).filter((key) => given[key]!.required === true);
    return toSkill(example.name, example.description, given, required, example.output_parameters);
  });
  const seal = readLines('tool.jsonl', sealToolForm).map((line) =>
    toSkill(line.api_name, line.api_description, line.parameters, line.required, line.responses),
  );
  const byName = new Map([...seal, ...nestful].map((skill) => [skill.name, skill]));

  const label = (query: string, names: readonly string[]): LabelledRequest => ({
    query,
    skills: [...new Set(names.filter((name) => name !== 'var_result').map(toName))],
  });
  const hasSteps = ({ skills }: LabelledRequest) =>
    skills.length >= 2 && skills.every((name) => byName.has(name));
  const nested = readSets('data', nestfulRequestForm)
    .filter((_, at) => at % 2 === (split === 'dev' ? 0 : 1))
    .map(({ input, output }) =>
      label(
        input,
        output.map(({ name }) => name),
      ),
    )
    .filter(hasSteps);
  const ofDev2 = takeEvenly(nested, nestfulDev2Count);
  const unused = nested.filter(({ query }) => ofDev2.every((request) => request.query !== query));
  const ofSplit = {
    dev: nested,
    dev2: ofDev2,
    test: [...new Map(unused.map((request) => [request.query, request])).values()],
  }[split];
  const sealed = readLines(sealFiles[split], sealRequestForm).map(({ query, calling }) =>
    label(
      query,
      calling.map(({ api }) => api),
    ),
  );
  const ofNestful = takeEvenly(ofSplit, requestCount / 2);
  const requests = [...ofNestful, ...takeEvenly(sealed.filter(hasSteps), requestCount - ofNestful.length)];
  const singles = takeEvenly(
    sealed.filter(({ skills }) => skills.length === 1),
    Math.min(singlesMax, requestCount / 5),
  );

  const needed = [...requests, ...singles].flatMap(({ skills }) => skills);
  const names = [
    ...new Set([...nestful.map(({ name }) => name), ...needed, ...seal.map(({ name }) => name)]),
  ];
  const texts = new Set(singles.flatMap(({ skills }) => skills));
  // Beyond the 4,200 published skills, the catalogue has second versions of them.
  const skills = Array.from({ length: skillCount }, (_, at): CatalogueSkill => {
    const skill = byName.get(names[at % names.length]!)!;
    const name = at < names.length ? skill.name : `${skill.name}_v2`;
    return { ...skill, name, isText: at % 10 === 0 || texts.has(name) };
  });
  return { skills, requests, singles };
}

/** Each agent gets every `agentCount`-th skill. */
export function defineCatalogue(
  skills: readonly CatalogueSkill[],
  agentCount: number,
  onRun: (skill: string) => void,
) {
  const handlers = skills.map(({ name, description, input, outputs, isText }) => {
    const output = z.object(Object.fromEntries(outputs.map((key) => [key, z.string()])));
    const result = Object.fromEntries(outputs.map((key) => [key, 'a value']));
    const run =
      <Result>(value: Result) =>
      () => {
        onRun(name);
        return value;
      };
    return isText
      ? defineSkill({ name, description, readOnly: true }).handle(run('A result.'))
      : defineSkill({ name, description, readOnly: true, input, output }).handle(run(result));
  });
  return Array.from({ length: agentCount }, (_, agent) =>
    defineAgent({ name: `agent-${agent}`, skills: handlers.filter((_, at) => at % agentCount === agent) }),
  );
}
