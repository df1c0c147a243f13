/** The form that calls a skill. It is made from the skill's schema, and shows the same call as code. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { SkillContract } from '../../../client/define/index.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import { drawCode } from '../parts/markdown.ts';
import { postToNode } from '../parts/node-calls.ts';
import { useNode } from '../parts/node-data.ts';
import { buttonTabs, linkTabs } from '../parts/page-parts.ts';
import { card, div, folded, h3, labelled, loading, para } from '../parts/tags.ts';
import { ActForm } from '../parts/widgets.ts';
import { agentPlace } from './agent-list.ts';
import { CallResult } from './call-result.ts';
import { snippetWriters, type WrittenCall } from './call-snippets.ts';
import { drawField, useTyped } from './schema-fields.ts';
import { buildField, readField } from './schema-form.ts';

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
  const [typed, onType] = useTyped(draft);
  const field = buildField(contract.schemas.input, typed);
  const bind = (name: string) => ({
    defaultValue: typed[name],
    onInput: ({ currentTarget }: { currentTarget: HTMLInputElement }) => onType(name, currentTarget.value),
  });
  const to = isShared && contract.state === undefined ? agent : undefined;
  function readCall() {
    return {
      skill,
      input: readField(field),
      to,
      key: typed.key?.trim() || undefined,
      user: typed.user?.trim() || undefined,
      timeoutMs: Number(typed.seconds) * 1_000 || undefined,
    };
  }

  async function onSend(): Promise<void> {
    const path = `page/skill-calls?environment=${environment}`;
    const started = await postToNode<{ id: string }>(path, { act: 'call', ...readCall() });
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
      const call: WrittenCall = { ...readCall(), ...facts };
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
      '',
      h(
        ActForm,
        { buttons: { call: 'Call' }, onSend },
        !contract.readOnly && para('quiet', 'This is a real call. The skill is not marked as read-only.'),
        contract.state && labelled('Key, whose state the call gets', { ...bind('key'), required: true }),
        drawField(field, onType),
        folded(
          'Options',
          div(
            'row',
            labelled('End user, for a skill with usersFrom', bind('user')),
            labelled('Time limit in seconds', {
              ...bind('seconds'),
              type: 'number',
              min: 1,
              placeholder: '60',
            }),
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
