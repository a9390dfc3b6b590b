// Prints the page, as a server renders it.

import http from "node:http";
import { renderToString } from "react-dom/server";
import { app } from "./app.jsx";

globalThis.fetch = http.request = () => process.exit(1);
console.log(`<!DOCTYPE html><meta charset="utf-8"><div id="root">${renderToString(app)}</div>
  <script src="browser.js"></script>`);
