/** The inputs that the administrative forms share. */
import type { JSX } from 'preact';
import { Field, textOf } from '../ui/form.js';

export function Options({ of }: { readonly of: readonly string[] }): JSX.Element {
  return (
    <>
      {of.map((value) => (
        <option key={value} value={value}>
          {value}
        </option>
      ))}
    </>
  );
}

export function Checkbox(props: {
  readonly name: string;
  readonly label: string;
  readonly value?: string;
}): JSX.Element {
  return (
    <label class="row">
      <input type="checkbox" name={props.name} value={props.value ?? 'on'} />
      {props.label}
    </label>
  );
}

export function ArgumentsField({ example }: { readonly example: string }): JSX.Element {
  return (
    <Field label="Arguments" hint={`Optional. A JSON object, such as ${example}`}>
      <textarea name="arguments" rows={2} spellcheck={false} />
    </Field>
  );
}

/** The node checks that the value is an object. */
export function argumentsOf(form: FormData): unknown {
  try {
    return JSON.parse(textOf(form, 'arguments').trim() || '{}');
  } catch (error) {
    throw new Error(`The arguments are not JSON: ${(error as Error).message}`);
  }
}
