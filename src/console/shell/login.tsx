/** The login form, for a password or a bearer token, whichever the listener accepts. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Endpoints } from '../../frontend/http/routes/session-types.js';
import { basicHeader, logIn } from '../api/session.js';
import { Field, textOf, useAction } from '../ui/form.js';
import { ErrorNote } from '../ui/states.js';

export function Login({ schemes }: { readonly schemes: Endpoints['authentication'] }): JSX.Element {
  const [usesToken, setUsesToken] = useState(!schemes.includes('basic'));
  const action = useAction(async (form: FormData) => {
    if (!usesToken) return logIn(basicHeader(textOf(form, 'user'), textOf(form, 'password')));
    const token = textOf(form, 'token').replace(/^\s*bearer\s|\s/gi, '');
    if (!/^[\w.~+/=-]+$/.test(token)) throw new Error('This is not a bearer token.');
    return logIn(`Bearer ${token}`);
  });
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    void action.run(new FormData(event.currentTarget as HTMLFormElement));
  };
  return (
    <main class="centered">
      <form class="panel stack login" onSubmit={onSubmit}>
        <h1 class="brand">Log in to lograft</h1>
        {usesToken ? (
          <Field label="Bearer token">
            <input name="token" type="password" autocomplete="off" required autofocus />
          </Field>
        ) : (
          <>
            <Field label="User">
              <input name="user" autocomplete="username" autocapitalize="none" required autofocus />
            </Field>
            <Field label="Password">
              <input name="password" type="password" autocomplete="current-password" required />
            </Field>
          </>
        )}
        {action.error && <ErrorNote error={action.error} />}
        <button type="submit" class="primary" aria-disabled={action.isBusy}>
          Log in
        </button>
        {schemes.includes('basic') && schemes.includes('bearer') && (
          <button type="button" onClick={() => setUsesToken(!usesToken)}>
            {usesToken ? 'Use a password' : 'Use a token'}
          </button>
        )}
      </form>
    </main>
  );
}
