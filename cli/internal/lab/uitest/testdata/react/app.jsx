// Shows who the nodes take the user for, once for each way to give a client its token.

import { StrictMode, useLayoutEffect, useState } from "react";
import { Client } from "tidelock";
import { useFollow } from "tidelock/react";
import { Left } from "./manual.jsx";

let token = null;
const clients = {
  assigned: new Client(NODE),
  plain: new Client(NODE, { token: () => token }),
  async: new Client(NODE, { token: async () => token }),
};

const describe = ({ value, loading, offline, error }) =>
  `${error?.code ?? (loading ? "loading" : value)}${offline ? "-offline" : ""}`;

const useCommit = typeof document === "undefined" ? () => undefined : useLayoutEffect;

function Who({ way, user }) {
  const state = useFollow(clients[way], "user");
  useCommit(() => {
    if (state.loading) window.loads++;
    const check = () => {
      const shown = document.getElementById(way)?.dataset; // may be gone by the next frame
      if (shown?.value && shown.value !== shown.user) window.leaks.push(`${way} ${shown.value}`);
    };
    if (way === "async") requestAnimationFrame(check);
    else check();
  });
  return <p id={way} className="who" data-user={user} data-value={state.value}>{describe(state)}</p>;
}

function Below({ limit, skip }) {
  const view = clients.plain.on("default"); // a new one in each render
  const state = useFollow(view, "below", ["n", limit], { skip });
  return <p id="below">{describe(state)}</p>;
}

function Page() {
  const [user, setUser] = useState("");
  const [limit, setLimit] = useState(1);
  const [isShown, show] = useState(true);
  Object.assign(globalThis, {
    clients, setLimit, show,
    setToken: (next) => (clients.assigned.token = token = next),
    logIn: (name, next) => (globalThis.setToken(next), setUser(name)),
  });
  return isShown && <>
    {Object.keys(clients).map((way) => <Who key={way} way={way} user={user} />)}
    <Below limit={limit} skip={!user} />
    <div id="manual"><Left shop={clients.plain} item="tea" /></div>
  </>;
}

export const app = <StrictMode><Page /></StrictMode>;
