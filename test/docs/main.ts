/** `npm run docs`: updates the generated sections of the reference pages. */
import { readFileSync, writeFileSync } from 'node:fs';
import { fillSections } from './markdown.js';
import { PAGES, pagePath } from './pages.js';

for (const [name, sections] of Object.entries(PAGES)) {
  const path = pagePath(name);
  writeFileSync(path, fillSections(readFileSync(path, 'utf8'), sections));
}
