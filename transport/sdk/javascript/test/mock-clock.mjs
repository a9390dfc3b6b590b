// A clock that jumps to the next timer whenever the program has nothing else to do.

import { setImmediate as turn } from "node:timers/promises";

const IDLE_TURNS = 3; // of the event loop, after which only a timer can make the program go on
const MAX_SECONDS = 3600;

let ms = 0;

export const seconds = () => performance.now() / 1000;
/** Lets time pass while no timer runs, as synchronous work does. */
export const block = (time) => (ms += 1000 * time);
export const sleep = (time) => new Promise((resolve) => setTimeout(resolve, 1000 * time));

/** Returns a test that runs a body, without sockets, on a mock clock that begins at 0. */
export const onMockClock = (body) => async (t) => {
  const [timers, { setTimeout, clearTimeout }] = [new Set(), globalThis];
  let hasEnded = false;
  ms = 0;
  performance.now = () => ms;
  globalThis.clearTimeout = (timer) => timers.delete(timer);
  globalThis.setTimeout = (run, delay, ...args) => {
    const timer = { at: ms + Math.max(1, delay || 0), run: () => run(...args), unref: () => timer };
    timers.add(timer);
    return timer;
  };
  try {
    const result = body(t);
    result.catch(() => undefined).then(() => (hasEnded = true));
    for (;;) {
      for (let i = 0; i < IDLE_TURNS; i++) await turn();
      if (hasEnded) return await result;
      const next = [...timers].reduce((first, { at }) => Math.min(first, at), Infinity);
      ms = Math.max(ms, next);
      if (ms > 1000 * MAX_SECONDS) throw new Error("the test hangs");
      for (const timer of [...timers].filter(({ at }) => at === next)) {
        if (timers.delete(timer)) timer.run();
      }
    }
  } finally {
    Object.assign(globalThis, { setTimeout, clearTimeout });
    delete performance.now;
  }
};
