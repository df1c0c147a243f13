/** Runs the Python client's tests that use simulated nodes. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { makeFolder } from '../apps/sources/local-share.ts';
import { ampmesh, fromRoot } from '../harness/integration-mesh.ts';
import { isGate } from '../tiers.ts';
import { openSharedVenv } from './venv.ts';

/** One case for each way in which work moves or lends its place. `test/client/load-balancing/` runs the whole file. */
const placesInGate = [
  'test_ids_and_terms_are_those_of_typescript',
  'test_added_replicas_take_waiting_calls',
  'test_tasks_of_untyped_handlers_move_between_instances',
  'test_a_call_with_a_key_leaves_a_full_agent',
  'test_calls_to_one_agent_stay_there_in_order',
  'test_a_failing_replica_attracts_no_work',
  'test_an_upgrade_passes_the_queue_on',
  'test_the_queue_of_a_sole_replica_ends_as_not_started',
  'test_a_blocked_stream_lends_its_place_to_another_skill',
  'test_a_broadcast_lends_its_place_only_to_other_skills',
  'test_parts_with_equal_inputs_share_their_bids',
];

const sharedWorkInGate = [
  'test_behind_a_shared_task_each_request_has_its_own_budget_and_bill',
  'test_steps_behind_a_shared_task_are_recorded_for_their_own_key',
  'test_handlers_that_call_while_they_hold_a_lock_finish[40]',
  'test_one_place_guards_a_balance_around_a_broadcast',
  'test_a_budget_outlasts_the_replica_that_holds_it[crash]',
];

async function runPytest(...targets: string[]): Promise<void> {
  const { python } = await openSharedVenv();
  const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
  const words = ['-m', 'pytest', '-q', '--tb=short', '-p', 'no:cacheprovider', command];
  const paths = targets.map((target) => fromRoot(`python/tests/${target}`));

  const ended = await promisify(execFile)(python, [...words, ...paths], { cwd: makeFolder() }).catch(
    (error) => error,
  );
  expect(ended.code, ended.stdout).toBeUndefined();
}

test.each([
  'beliefs',
  'bounds',
  'check_outages',
  'checks',
  'claims',
  'defaults',
  'endurance',
  'field_names',
  'handler_ends',
  'checks_and_bids',
  'values_and_exports',
  'nested_requests',
  'private_texts',
  'requesters',
  'shared_bids',
  'spans',
  'thinking',
  'topic_gaps',
])('pytest passes test_%s.py', (name) => runPytest(`test_${name}.py`));

test.runIf(isGate).each(placesInGate)('pytest passes %s', (name) => runPytest(`test_places.py::${name}`));

test('pytest passes test_shared_work.py', { timeout: 600_000 }, () =>
  runPytest(
    ...(isGate ? sharedWorkInGate.map((name) => `::${name}`) : ['']).map(
      (end) => `test_shared_work.py${end}`,
    ),
  ),
);

test('pytest passes test_requests.py', () =>
  runPytest(
    `test_requests.py${isGate ? '::test_a_task_that_one_handler_starts_never_acts_for_its_user_in_other_requests' : ''}`,
  ));

test
  .skipIf(isGate)
  .each([
    'auction',
    'belief_faults',
    'chains',
    'recovery',
    'belief_waits',
    'first_parts',
    'long_values',
    'queue_failures',
    'replica_budget',
  ])('pytest passes test_%s.py', (name) => runPytest(`test_${name}.py`));
