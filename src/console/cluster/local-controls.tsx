/** The buttons of a local cluster: faults for each node, and the test load. */
import type { JSX } from 'preact';
import type { LocalState, NodeAction } from '../../service/cluster/cluster-types.js';
import { api } from '../api/client.js';
import { reloadAll } from '../api/use-resource.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, textOf, useAction } from '../ui/form.js';
import { formatFromNow, formatRate } from '../ui/format.js';
import { ErrorNote, Note } from '../ui/states.js';

export function processOf({ nodes }: LocalState, id: number) {
  return nodes.find(({ nodeId }) => nodeId === id)?.process;
}

export function NodeControls(props: {
  readonly nodeId: number;
  readonly local: LocalState;
}): JSX.Element {
  const { nodeId, local } = props;
  const process = processOf(local, nodeId);
  const others = local.nodes.filter((it) => it.nodeId !== nodeId && it.process === 'running');
  const losesQuorum = process === 'running' && 2 * others.length <= local.nodes.length;
  const send = (action: NodeAction) => api.post(`/cluster/nodes/${nodeId}/${action}`);
  const fault = (action: NodeAction, label: string, effect: string): JSX.Element => (
    <ActionButton
      label={label}
      ariaLabel={`${label} node ${nodeId}`}
      title={`${label} node ${nodeId}?`}
      submitLabel={label}
      isDestructive={action === 'kill'}
      isDisabled={others.length === 0}
      onSubmit={() => send(action)}
    >
      <p>{effect}</p>
      {losesQuorum && <Note tone="warn">No majority will be left, so writes will stop.</Note>}
    </ActionButton>
  );
  const recovery = (action: NodeAction, label: string): JSX.Element => (
    <RequestButton label={label} ariaLabel={`${label} node ${nodeId}`} send={() => send(action)} />
  );
  return (
    <div class="row node-controls">
      {process === 'stopped' && recovery('start', 'Start')}
      {process === 'paused' && recovery('resume', 'Resume')}
      {process === 'running' &&
        fault('pause', 'Pause', 'SIGSTOP freezes it, and leaves its connections open.')}
      {(process === 'running' || process === 'paused') &&
        fault('kill', 'Kill', 'SIGKILL ends it as a crash would. Its data stays on disk.')}
    </div>
  );
}

export function LoadControl({ local: { load } }: { readonly local: LocalState }): JSX.Element {
  if (load !== null) {
    const end = formatFromNow(load.startedAtMs + load.seconds * 1_000);
    return (
      <>
        <span class="muted">
          Test load of {formatRate(load.recordsPerSecond)}, due to end {end}
        </span>
        <RequestButton label="Stop load" send={() => api.delete('/cluster/load')} />
      </>
    );
  }
  const start = (form: FormData) =>
    api.post('/cluster/load', {
      recordsPerSecond: Number(textOf(form, 'rate')),
      seconds: Number(textOf(form, 'seconds')),
    });
  return (
    <ActionButton
      label="Run test load"
      title="Run a test load"
      submitLabel="Run"
      isPrimary
      onSubmit={start}
    >
      <p>Writes records of 1 KiB to a temporary topic, which is deleted afterwards.</p>
      <Field label="Records per second">
        <input name="rate" type="number" required min={1} max={50_000} defaultValue="2000" />
      </Field>
      <Field label="Seconds">
        <input name="seconds" type="number" required min={1} max={600} defaultValue="120" />
      </Field>
    </ActionButton>
  );
}

/** For a request that needs no confirmation. */
function RequestButton(props: {
  readonly label: string;
  readonly ariaLabel?: string;
  readonly send: () => Promise<unknown>;
}): JSX.Element {
  const { run, isBusy, error } = useAction(() => props.send().then(reloadAll));
  return (
    <>
      <button
        type="button"
        aria-label={props.ariaLabel}
        aria-disabled={isBusy}
        onClick={() => run()}
      >
        {props.label}
      </button>
      {error && <ErrorNote error={error} />}
    </>
  );
}
