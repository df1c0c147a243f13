/** The form that calls a skill. It is made from the skill's schema, and shows the same call as code. */
import { h } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { SkillContract } from '../../../client/define/index.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import { drawCode } from '../parts/markdown.ts';
import { postToNode } from '../parts/node-calls.ts';
import { useNode } from '../parts/node-data.ts';
import { buttonTabs, linkTabs } from '../parts/page-parts.ts';
import { card, div, folded, h3, labelled, loading, para, small, span, tag } from '../parts/tags.ts';
import { ActForm, numberIn, textIn } from '../parts/widgets.ts';
import { agentPlace } from './agent-list.ts';
import { CallResult } from './call-result.ts';
import { snippetWriters, type WrittenCall } from './call-snippets.ts';
import { type Field, listFields, readFields } from './schema-form.ts';

interface CallProps {
  readonly now: ShownNow;
  readonly agent: string;
  readonly skill: string;
  /** All of the agent's. */
  readonly skills: readonly string[];
  /** Other agents have this skill too. */
  readonly isShared: boolean;
}

type Language = keyof typeof snippetWriters;

const codeLabels = { Command: 'console', TypeScript: 'ts', Python: 'python' };

export function CallCard(props: CallProps) {
  const { skill, skills, agent } = props;
  const { value: contract, error } = useNode<SkillContract>(
    `page/skills/${skill}?environment=${environmentOf(agent)}`,
    { pace: 'slow' },
  );
  const tabs = skills.map((name) => [`${agentPlace(agent)}?skill=${name}`, name, name === skill] as const);
  return card(
    `Call ${skill}`,
    skills.length > 1 && linkTabs('Skill to call', tabs),
    contract ? h(CallForm, { key: skill, ...props, contract }) : loading(error),
  );
}

function CallForm({
  now,
  agent,
  skill,
  isShared,
  contract,
}: CallProps & { readonly contract: SkillContract }) {
  const environment = environmentOf(agent);
  // The latest call stays on its page when the user looks at another one, or reloads.
  const draft = `ampmesh-call ${agent} ${skill}`;
  const [id, setId] = useState(sessionStorage.getItem(draft));
  const [language, setLanguage] = useState<Language>('Command');
  const [typed, setTyped] = useState(new FormData());
  const box = useRef<HTMLElement>(null);
  const onInput = () => setTyped(new FormData(box.current!.querySelector('form')!));
  useLayoutEffect(onInput, []);

  const fields = listFields(contract.schemas.input);
  const to = isShared && contract.state === undefined ? agent : undefined;
  function readCall(form: FormData) {
    const seconds = numberIn(form, 'seconds');
    const input = readFields(fields, (name) => String(form.get(name) ?? ''));
    return {
      skill,
      input,
      to,
      key: textIn(form, 'key'),
      user: textIn(form, 'user'),
      timeoutMs: seconds && seconds * 1_000,
    };
  }

  async function onSend(_pressed: string, form: FormData): Promise<void> {
    const path = `page/skill-calls?environment=${environment}`;
    const started = await postToNode<{ id: string }>(path, { act: 'call', ...readCall(form) });
    sessionStorage.setItem(draft, started.id);
    setId(started.id);
  }

  function drawSnippet() {
    const facts = {
      isText: contract.schemas.input === undefined,
      isStream: contract.stream === true,
      environment,
    };
    try {
      const call: WrittenCall = { ...readCall(typed), ...facts };
      return div(
        'prose snippet',
        drawCode({ text: snippetWriters[language](call), lang: codeLabels[language] }),
      );
    } catch (error) {
      return para('quiet', (error as Error).message);
    }
  }

  return [
    div(
      { ref: box, onInput },
      h(
        ActForm,
        { buttons: { call: 'Call' }, draft, onSend },
        !contract.readOnly && para('quiet', 'This is a real call. The skill is not marked as read-only.'),
        contract.state && labelled('Key, whose state the call gets', { name: 'key', required: true }),
        fields.map(drawField),
        folded(
          'Options',
          div(
            'row',
            labelled('End user, for a skill with usersFrom', { name: 'user' }),
            labelled('Time limit in seconds', { name: 'seconds', type: 'number', min: 1, placeholder: '60' }),
          ),
        ),
      ),
    ),
    id !== null && h(CallResult, { key: id, now, id, environment }),
    h3('', 'The same call as code'),
    buttonTabs('Language', Object.keys(snippetWriters) as Language[], language, setLanguage),
    drawSnippet(),
  ];
}

function drawField(field: Field) {
  const { label, kind, isRequired, schema } = field;
  const notes = [
    !isRequired && 'optional',
    kind === 'lines' && 'one on each line',
    kind === 'json' && 'JSON',
  ];
  const note = notes.filter(Boolean).join(', ');
  return tag('label')(
    'field',
    span('', label, note && small(` (${note})`)),
    typeof schema.description === 'string' && small(schema.description),
    drawControl(field),
  );
}

function drawControl({ name, path, kind, isRequired, options, schema }: Field) {
  const toText = (value: unknown) => (typeof value === 'string' ? value : JSON.stringify(value));
  const placeholder = toText(schema.default ?? undefined) ?? (schema.format as string | undefined);
  // An empty text or list is a value too, unless the schema forbids it.
  const mayBeEmpty = (kind === 'text' && path.length === 0) || (kind === 'lines' && !schema.minItems);
  const common = { name, required: isRequired && !mayBeEmpty };

  if (kind === 'choice') {
    const choices = options.map((option, at) => tag('option')({ value: at }, toText(option)));
    return tag('select')(
      common,
      tag('option')({ value: '' }, placeholder ? `Default: ${placeholder}` : 'Choose…'),
      choices,
    );
  }
  if (kind === 'number') {
    const step = schema.type === 'integer' ? 1 : 'any';
    return tag('input')({
      ...common,
      placeholder,
      type: 'number',
      step,
      min: schema.minimum,
      max: schema.maximum,
    });
  }
  const lengths = { minLength: schema.minLength, maxLength: schema.maxLength };
  const rows = kind === 'text' && path.length > 0 ? 1 : 3;
  return tag('textarea')({ ...common, ...lengths, placeholder, rows, class: kind === 'json' ? 'code' : '' });
}
