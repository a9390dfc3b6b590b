// Prints the page, as a server renders it.

import { renderToString } from "react-dom/server";
import { app } from "./app.jsx";

globalThis.fetch = () => process.exit(1);
console.log(`<!DOCTYPE html><meta charset="utf-8"><div id="root">${renderToString(app)}</div>
  <script src="browser.js"></script>`);
