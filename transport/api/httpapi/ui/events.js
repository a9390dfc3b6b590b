// Shows events of the machine, or changes of keys, as they come.

import { own, stream } from "./api.js";
import { byId, h, onSubmit, update } from "./dom.js";
import { badge, failure, integer, json } from "./format.js";

const MAX_ROWS = 200;

const { source, topic } = byId("watch").elements;
const rows = byId("event-rows");

let path = "/v1/watch-keys/";
let from; // the id at which the stream continues after a pause
let watching = null; // aborts the stream; null: paused
let pending = []; // events that the next frame shows
let frame = 0; // the request for that frame; 0: none

export { resume as enter, pause as leave };

function resume() {
  watching = new AbortController();
  byId("pause").textContent = "Pause";
  showState("Connecting…");
  stream(own(path), { from, signal: watching.signal, onEvent, onError });
}

function pause() {
  watching?.abort();
  watching = null;
  cancelFrame();
  showPending();
  byId("pause").textContent = "Resume";
  showState("Paused");
}

export function forget() {
  pause();
  from = undefined;
  rows.replaceChildren();
}

function restart() {
  forget();
  path = `/v1/${source.value}/${encodeURIComponent(topic.value)}`;
  resume();
}

// onEvent only collects, so that thousands of events a second cost one update for each frame.
function onEvent({ event, id, data }) {
  if (event === "refused") return onError({ code: data.error, message: data.message });
  from = id ?? from;
  if (event !== "alive") pending.push({ event, data, time: new Date() });
  if (pending.length > MAX_ROWS) pending.shift();
  frame ||= requestAnimationFrame(() => {
    frame = 0;
    showPending();
    showState(badge("good", "live"), ` The newest ${MAX_ROWS} are shown.`);
  });
}

function onError(error) {
  cancelFrame();
  showPending();
  showState(failure(error));
}

function cancelFrame() {
  cancelAnimationFrame(frame);
  frame = 0;
}

function showState(...content) {
  update(byId("event-state"), content);
}

function showPending() {
  rows.prepend(...pending.map(row).reverse());
  pending = [];
  while (rows.children.length > MAX_ROWS) rows.lastChild.remove();
}

function row({ event, data, time }) {
  const cells = event === "lost"
    ? [integer(data.from), badge("warn", "lost"), `dropped unseen, up to index ${integer(data.to)}`]
    : [integer(data.index), subject(data), "value" in data && json(data.value)];
  return h("tr", {}, [time.toLocaleTimeString(), ...cells].map((cell) => h("td", {}, cell)));
}

function subject(data) {
  if (!data.op) return badge("accent", data.topic);
  const tone = data.op === "del" ? "bad" : "accent";
  return [badge(tone, data.op), ` ${data.collection} `, "owner" in data && [json(data.owner), " › "],
    json(data.key)];
}

onSubmit(byId("watch"), restart);
source.onchange = restart;
byId("pause").onclick = () => (watching ? pause() : resume());
