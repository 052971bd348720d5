/** Modal dialogs. The browser traps the focus in them, closes them on Escape and restores it. */
import type { ComponentChildren, JSX } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { reloadAll } from '../api/use-resource.js';
import { useAction } from './form.js';
import { ErrorNote } from './states.js';
import { Name } from './text.js';
import { toast } from './toast.js';

type DialogProps = {
  readonly title: string;
  readonly isWide?: boolean | undefined;
  readonly onClose: () => void;
  readonly children?: ComponentChildren;
};

/** Open while it is rendered. */
export function Dialog({ title, isWide, onClose, children }: DialogProps): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    const element = dialog.current as HTMLDialogElement;
    element.showModal();
    element.querySelector<HTMLElement>('input, textarea, select, .cancel')?.focus();
    return () => element.close();
  }, []);
  return (
    <dialog ref={dialog} class={isWide ? 'wide' : ''} aria-labelledby={titleId} onCancel={onClose}>
      <div class="stack">
        <div class="heading">
          <h2 id={titleId}>
            <Name value={title} />
          </h2>
          <button type="button" class="link close" aria-label="Close" onClick={onClose}>
            ×
          </button>
        </div>
        {children}
      </div>
    </dialog>
  );
}

type FormProps = Omit<DialogProps, 'onClose'> & {
  readonly submitLabel: string;
  /** Cannot be undone. */
  readonly isDestructive?: boolean | undefined;
  readonly canSubmit?: boolean;
  /** A string that it resolves to is shown as a toast. An error keeps the dialog open. */
  readonly onSubmit: (form: FormData) => Promise<unknown>;
};

/** A form, or with only text a confirmation. Success closes it and reloads the page's data. */
export function FormDialog(props: FormProps & Pick<DialogProps, 'onClose'>): JSX.Element {
  const { onClose, canSubmit = true } = props;
  const action = useAction(async (form: FormData) => {
    const result = await props.onSubmit(form);
    if (typeof result === 'string') toast(result);
    onClose();
    reloadAll();
  });
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    void action.run(new FormData(event.currentTarget as HTMLFormElement));
  };
  return (
    <Dialog title={props.title} isWide={props.isWide} onClose={onClose}>
      <form class="stack" onSubmit={onSubmit}>
        {props.children}
        {action.error && <ErrorNote error={action.error} />}
        <div class="row end">
          <button type="button" class="cancel" onClick={onClose}>
            Cancel
          </button>
          <button
            type="submit"
            class={props.isDestructive ? 'primary danger' : 'primary'}
            disabled={!canSubmit}
            aria-disabled={action.isBusy}
          >
            {props.submitLabel}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

/** A button that opens a {@link FormDialog}. */
export function ActionButton({
  label,
  ariaLabel,
  isPrimary,
  isDisabled,
  ...form
}: FormProps & {
  readonly label: string;
  /** Tells apart the buttons of a table's rows. */
  readonly ariaLabel?: string;
  readonly isPrimary?: boolean;
  readonly isDisabled?: boolean;
}): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button
        type="button"
        class={isPrimary ? 'primary' : form.isDestructive ? 'danger' : ''}
        aria-label={ariaLabel}
        disabled={isDisabled}
        onClick={() => setOpen(true)}
      >
        {label}
      </button>
      {isOpen && <FormDialog {...form} onClose={() => setOpen(false)} />}
    </>
  );
}
