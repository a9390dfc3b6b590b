// Brings the rendered page to life, and counts its open streams.

import { hydrateRoot } from "react-dom/client";
import { app } from "./app.jsx";

const { fetch } = window;
window.leaks = [];
window.streams = window.loads = window.identities = 0;
window.fetch = async (url, init) => {
  const response = await fetch(url, init);
  if (response.ok && url.endsWith("/streams")) {
    window.streams++;
    const end = () => window.streams--;
    response.clone().text().then(end, end);
  }
  if (url.endsWith("/identity")) {
    await response.clone().text();
    window.identities++;
  }
  return response;
};
hydrateRoot(document.getElementById("root"), app);
