/** Moves a group or a subscription: previews a position, and applies exactly that preview. */
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { OffsetChange, PlannedChange, ResetPlan } from '../../service/groups/group-views.js';
import { api } from '../api/client.js';
import { FormDialog } from '../ui/dialog.js';
import { Field, textOf, useAction } from '../ui/form.js';
import { formatCount, plural } from '../ui/format.js';
import { ErrorNote, Note } from '../ui/states.js';
import { type Column, PagedTable } from '../ui/table.js';
import { parseRanges } from './partition-ranges.js';

const POSITIONS = {
  earliest: 'Earliest',
  latest: 'Latest',
  time: 'A time',
  offset: 'An offset',
  shift: 'Shift by',
} as const;

type Position = keyof typeof POSITIONS;

const COLUMNS: readonly Column<PlannedChange>[] = [
  numberColumn('Partition', (it) => it.partition),
  numberColumn('From', (it) => it.previousOffset),
  numberColumn('To', (it) => it.offset),
  numberColumn('Skipped', (it) => it.skipped),
  numberColumn('Read again', (it) => it.repeated),
];

type Props = {
  /** The label of the button, and of the confirmation. */
  readonly label: string;
  readonly previewUrl: string;
  /** Adds a field for the topic, with these suggestions. */
  readonly topics?: readonly string[];
  readonly apply: (plan: ResetPlan, changes: readonly OffsetChange[]) => Promise<unknown>;
  readonly children?: ComponentChildren;
};

export function SeekButton(props: Props): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        {props.label}
      </button>
      {isOpen && <SeekDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}

function SeekDialog(props: Props & { readonly onClose: () => void }): JSX.Element {
  const { label, topics } = props;
  const [position, setPosition] = useState<Position>('earliest');
  const [plan, setPlan] = useState<ResetPlan | null>(null);
  const preview = useAction(async ({ form }: HTMLInputElement | HTMLButtonElement) => {
    setPlan(null);
    if (!form?.reportValidity()) return;
    setPlan(await api.post<ResetPlan>(props.previewUrl, requestOf(new FormData(form), position)));
  });
  const apply = async (): Promise<string> => {
    // Without the counts, the offsets of 10,000 partitions fit in one request.
    const changes = (plan as ResetPlan).partitions.map(({ partition, previousOffset, offset }) => {
      return { partition, previousOffset, offset };
    });
    await props.apply(plan as ResetPlan, changes);
    return `Moved ${plural(changes.length, 'partition')}.`;
  };
  // Enter in a field must not confirm.
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' || !(event.target instanceof HTMLInputElement)) return;
    event.preventDefault();
    void preview.run(event.target);
  };
  return (
    <FormDialog
      title={label}
      submitLabel={label}
      isWide
      isDestructive
      canSubmit={plan !== null}
      onSubmit={apply}
      onClose={props.onClose}
    >
      {props.children}
      <div class="row fields" role="group" onInput={() => setPlan(null)} onKeyDown={onKeyDown}>
        {topics && (
          <Field label="Topic">
            <input name="topic" list="seek-topics" defaultValue={topics[0]} required />
            <datalist id="seek-topics">
              {topics.map((topic) => (
                <option key={topic} value={topic} />
              ))}
            </datalist>
          </Field>
        )}
        <Field label="Partitions">
          <input name="partitions" placeholder="all, or 0-3, 7" size={12} />
        </Field>
        <Field label="Position">
          <select onChange={({ currentTarget }) => setPosition(currentTarget.value as Position)}>
            {Object.entries(POSITIONS).map(([value, text]) => (
              <option key={value} value={value}>
                {text}
              </option>
            ))}
          </select>
        </Field>
        <PositionField key={position} position={position} />
        <button type="button" onClick={({ currentTarget }) => void preview.run(currentTarget)}>
          Preview
        </button>
      </div>
      {preview.error && <ErrorNote error={preview.error} />}
      {plan && <Preview plan={plan} />}
    </FormDialog>
  );
}

function PositionField({ position }: { readonly position: Position }): JSX.Element | null {
  if (position === 'earliest' || position === 'latest') return null;
  if (position === 'time') {
    return (
      <Field label="Local time">
        <input name="at" type="datetime-local" step={1} required />
      </Field>
    );
  }
  const isShift = position === 'shift';
  return (
    <Field label={isShift ? 'Records (negative rewinds)' : 'Offset'}>
      <input name="at" type="number" min={isShift ? undefined : 0} required />
    </Field>
  );
}

function Preview({ plan: { partitions } }: { readonly plan: ResetPlan }): JSX.Element {
  const sum = (of: (change: PlannedChange) => number | boolean): number =>
    partitions.reduce((total, change) => total + Number(of(change)), 0);
  const skipped = sum((it) => it.skipped);
  const repeated = sum((it) => it.repeated);
  const clamped = sum((it) => it.isClamped);
  const unset = sum((it) => it.previousOffset === null);
  return (
    <>
      <Note tone={skipped > 0 ? 'warn' : 'info'}>
        {plural(skipped, 'record')} will be skipped, and {formatCount(repeated)} read again.
        {clamped > 0 && ` The position is limited to the log in ${plural(clamped, 'partition')}.`}
        {unset > 0 && ` The counts leave out ${plural(unset, 'partition')} without an offset.`}
      </Note>
      <PagedTable
        label="Preview"
        prefix="preview-"
        columns={COLUMNS}
        rows={partitions}
        rowKey={({ partition }) => partition}
      />
    </>
  );
}

function requestOf(form: FormData, position: Position): object {
  const at = textOf(form, 'at');
  const scope = {
    topic: form.get('topic') ?? undefined,
    partitions: parseRanges(textOf(form, 'partitions')),
  };
  if (position === 'offset' || position === 'shift') return { ...scope, [position]: Number(at) };
  return { ...scope, to: position === 'time' ? new Date(at).toISOString() : position };
}

function numberColumn(title: string, of: (row: PlannedChange) => number | null) {
  const cell = (row: PlannedChange) => formatCount(of(row));
  return { title, isNumber: true, cell, sortBy: (row: PlannedChange) => of(row) ?? -1 };
}
