/** An agent without an LLM that serves the output of one read-only command, or of one tool of an MCP server. */

import { makeId } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { AudienceRule } from '../../../protocol/privacy/index.ts';
import type { AgentKind } from '../../host/agent-kind.ts';
import type { AgentTool } from '../../llm/agent/index.ts';
import { openCommandShare } from '../../sources/kinds/command/command-share.ts';
import { checkTemplate } from '../../sources/kinds/command/command-template.ts';
import { createCommandRunner, type RunWords } from '../../sources/kinds/command/run-command.ts';
import type { TableSettings } from '../../sources/kinds/command/table-settings.ts';
import { serveShare } from '../../sources/serve/serve-share.ts';

export interface SourceKindInit {
  /** A program and its arguments. With `tools`, a tool's name and its arguments as `NAME=VALUE`. */
  readonly words: readonly string[];
  readonly tools?: readonly AgentTool[] | undefined;
  readonly cwd: string;
  readonly timeoutMs: number;
  readonly unmask?: readonly string[] | undefined;
  readonly allowsQueries?: boolean | undefined;
  readonly copiedTo?: readonly string[] | undefined;
  readonly successCodes?: readonly number[] | undefined;
  readonly table?: TableSettings | undefined;
  readonly daily?: number | undefined;
  readonly rule: AudienceRule;
}

/** @throws AmpError AMP-1502 for an unsafe placeholder or an unknown tool */
export function createSourceKind(name: string, init: SourceKindInit): AgentKind & { readonly run: RunWords } {
  const { words, tools } = init;
  checkTemplate(words);
  const run =
    tools === undefined ? createCommandRunner(init.cwd, init.successCodes) : createToolRunner(words, tools);
  return {
    name,
    run,
    capabilities: [],
    fatalErrors: ['no-right'],
    serve(seat) {
      const share = openCommandShare({ ...init, name, run }, seat.store, (problem) => {
        seat.onHealth?.({ notice: problem });
        if (problem !== undefined) seat.note(problem);
      });
      return serveShare(seat, share, init.rule, init.daily);
    },
  };
}

function createToolRunner([wanted, ...pairs]: readonly string[], tools: readonly AgentTool[]): RunWords {
  const tool = tools.find(({ name }) => name === wanted || name === wanted!.replaceAll(/\W/g, '_'));
  if (tool === undefined) {
    throw new AmpError(
      'AMP-1502',
      `The server has no tool ${wanted}. It has ${tools.map(({ name }) => name).join(', ')}.`,
    );
  }

  const properties: Record<string, { type?: unknown }> = Object(tool.input.properties);
  const unknown = pairs.find(
    (pair) => !pair.includes('=') || !Object.hasOwn(properties, pair.split('=', 1)[0]!),
  );
  if (unknown !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `"${unknown}" must be NAME=VALUE. ${wanted} takes ${Object.keys(properties).join(', ') || 'nothing'}.`,
    );
  }

  function readPair(pair: string): [string, unknown] {
    const name = pair.slice(0, pair.indexOf('='));
    const value = pair.slice(name.length + 1);
    const isText = !['integer', 'number', 'boolean', 'array', 'object'].includes(
      String(properties[name]!.type),
    );
    return [name, isText ? value : JSON.parse(value)];
  }

  return async ([, ...filled], signal) => {
    const id = makeId();
    const callContext = {
      id,
      asker: '',
      request: 'a lookup',
      signal,
      left: () => ({}),
      spend: () => undefined,
    };
    try {
      const { text, isError } = await tool.run(Object.fromEntries(filled.map(readPair)), {
        callContext,
        key: id,
      });
      if (isError) throw new Error(text.slice(0, 500));
      return text;
    } catch (error) {
      throw new Error(signal.aborted ? 'its tool took too long' : 'its tool failed', {
        cause: fieldsOf(error).message,
      });
    }
  };
}
