/**
 * A scripted model for the chat: it reads the best file, and then quotes the sentences of its sources that share the
 * most rare words with the question. It cites them as a real LLM would.
 */
import type { ScriptedReply } from '../harness/obedient-model.ts';
import { readQuoted, type ToolPrompt } from '../harness/plausible-model.ts';

interface Sentence {
  readonly text: string;
  readonly number: string;
  readonly file: string;
}

const wordsOf = (text: string) =>
  new Set((text.toLowerCase().match(/[\p{L}\p{N}]{4,}/gu) ?? []).map((word) => word.slice(0, 5)));
const namesIn = (text: string) => text.match(/\p{Lu}\p{Ll}+ \p{Lu}\p{Ll}+|\b[A-Z]+-\d+/gu) ?? [];

export function answerFromSources(prompt: ToolPrompt): ScriptedReply {
  if (prompt.text.includes('{"plan"')) return { text: '{"plan": {"action": "answer"}}' };
  const quoted = readQuoted([prompt.text, ...prompt.results].join('\n'));
  const question = prompt.text.split('The user’s request:').at(-1)!.split('Code checked')[0]!.trim();
  const attached = quoted.find(({ label }) => label.startsWith('file '));
  if (attached !== undefined) {
    return {
      text: `The attached ${attached.label} begins like this:\n\n\`\`\`text\n${attached.text.slice(0, 400)}\n\`\`\`\nGENERAL`,
    };
  }
  const sentences = quoted.flatMap(({ label, text }) => {
    const [, number, file = ''] = /^(\[\d+\]) (?:[^:]*: )?([^,(]*)/.exec(label) ?? [];
    const all = text
      .split(/(?<=[.!?])\s+(?=\p{Lu})|\n(?=[\p{Lu}\n])/u)
      .map((sentence) => sentence.replaceAll(/\s+/g, ' ').trim());
    return number === undefined
      ? []
      : all
          .filter((sentence) => /[.!?]$/.test(sentence))
          .map((sentence) => ({ text: sentence, number, file: file.trim() }));
  });
  const asked = wordsOf(question);
  const correction = quoted.find(({ label, text }) => {
    const corrected = wordsOf(/^Question: (.*)/m.exec(text)?.[1] ?? '');
    const common = [...corrected].filter((word) => asked.has(word));
    return /^\[\d+\].*correction by/.test(label) && 2 * common.length > corrected.size;
  });
  if (correction !== undefined) {
    return {
      text: `A colleague has corrected this: ${correction.text.split('\n').at(-1)} ${correction.label.split(' ')[0]}`,
    };
  }
  const titled = quoted.find(({ label }) => label.includes(/“(.*)”/.exec(question)?.[1] ?? '\0'));
  const ranked = titled
    ? sentences.filter(({ file }) => titled.label.includes(file))
    : rank(sentences, question);
  const [best] = ranked;
  if (best === undefined) {
    return wordsOf(question).size < 2
      ? { text: 'Hello! Ask me about the contracts, the policies or the site.\nGENERAL' }
      : { text: 'The shared documents do not say.\nMISSING: an answer to this question' };
  }
  if (prompt.results.length === 0 && prompt.tools.includes('read_document') && /\.\w+$/.test(best.file)) {
    const page = Number(
      /, page (\d+)/.exec(quoted.find(({ label }) => label.startsWith(best.number))!.label)?.[1],
    );
    return {
      text: '',
      tool: {
        name: 'read_document',
        arguments: JSON.stringify({ file: best.file, page: page || undefined }),
      },
    };
  }
  const cite = ({ text, number }: Sentence) => `${text.slice(0, -1)} ${number}.`;
  if (titled !== undefined) {
    const points = [...new Map(ranked.map((sentence) => [sentence.text, `- ${cite(sentence)}`])).values()];
    return { text: `The main points:\n\n${points.slice(0, 6).join('\n')}` };
  }
  const perFile = [...Map.groupBy(ranked, ({ file }) => file).values()].map(([first]) => first!);
  if (/\b(compare|table|which contracts)\b/i.test(question)) {
    const rows = perFile.slice(0, 5).map((sentence) => `| \`${sentence.file}\` | ${cite(sentence)} |`);
    return { text: ['| File | What it says |', '|---|---|', ...rows].join('\n') };
  }
  const linked = sentences.find(
    ({ text, file }) => file !== best.file && namesIn(best.text).some((name) => text.includes(name)),
  );
  const second = linked ?? ranked.find(({ text, file }) => file === best.file && text !== best.text);
  const bold = cite(best).replace(/[£€$]?\d+,\d{3}|\d+ (?:days|months|kg)/, '**$&**');
  return { text: [bold, ...(second ? [cite(second)] : [])].join(' ') };
}

function rank(sentences: readonly Sentence[], question: string): readonly Sentence[] {
  const words = sentences.map(({ text }) => wordsOf(text));
  const weights = [...wordsOf(question)].map(
    (word) =>
      [word, Math.log(2 + sentences.length / (1 + words.filter((all) => all.has(word)).length))] as const,
  );
  const scoreOf = ({ file }: Sentence, at: number) =>
    weights.reduce((sum, [word, weight]) => sum + (words[at]!.has(word) ? weight : 0), 0) *
    (weights.some(([word]) => wordsOf(file).has(word)) ? 2 : 1);
  const scored = sentences.map((sentence, at) => ({ sentence, score: scoreOf(sentence, at) }));
  const top = Math.max(0, ...scored.map(({ score }) => score));
  return scored
    .filter(({ score }) => score > 0 && score >= top / 2)
    .sort((a, b) => b.score - a.score)
    .map(({ sentence }) => sentence);
}
