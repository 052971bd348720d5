/** An action that the node refuses if it would lock the user out, until the user insists. */
import type { ComponentProps, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError } from '../api/client.js';
import { ActionButton } from '../ui/dialog.js';
import { Checkbox } from './inputs.js';

/** `onSubmit` passes `force` on as a query parameter. */
export function GuardedAction(
  props: Omit<ComponentProps<typeof ActionButton>, 'onSubmit'> & {
    readonly onSubmit: (force: boolean, form: FormData) => Promise<string>;
  },
): JSX.Element {
  const [isWarned, setWarned] = useState(false);
  const submit = async (form: FormData): Promise<string> => {
    try {
      const result = await props.onSubmit(form.has('force'), form);
      setWarned(false);
      return result;
    } catch (error) {
      setWarned(error instanceof ApiError && error.code === 'WOULD_LOCK_OUT');
      throw error;
    }
  };
  return (
    <ActionButton {...props} onSubmit={submit}>
      {props.children}
      {isWarned && <Checkbox name="force" label="Lock me out anyway" />}
    </ActionButton>
  );
}
