/** The entry point of the web console, which runs in the browser and uses only the HTTP API. */
import { render } from 'preact';
import './ui/theme.css';
import './ui/components.css';
import './shell/layout.css';
import { startSession } from './api/session.js';
import { App } from './shell/app.js';

void startSession();
render(<App />, document.getElementById('root') as HTMLElement);
