/** The entry point of the console's user interface. */
import './styles/tokens.css';
import './styles/base.css';
import './styles/components.css';
import { render } from 'preact';
import { App } from './shell/app.js';

const root = document.querySelector('#app');
if (root !== null) render(<App />, root);
