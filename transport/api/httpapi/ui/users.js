// Lists the users with their roles, tokens and quotas. tidelock user changes them.

import { ask } from "./api.js";
import { byId, h, update } from "./dom.js";
import { badge, bytes, failure, integer } from "./format.js";

export { refresh as enter };

export async function refresh() {
  try {
    const [users, status] = await Promise.all([ask("/v1/users"), ask("/v1/cluster/status")]);
    update(byId("user-state"), status.access
      ? [badge("good", "on"), " Access control checks every request."]
      : [badge("warn", "off"), " Everybody who reaches a node may do everything, until ",
        h("code", {}, "tidelock access enable"), "."]);
    update(byId("user-rows"), users.map(row));
  } catch (error) {
    update(byId("user-state"), failure(error));
    update(byId("user-rows"));
  }
}

function row({ name, grants = [], password, tokens = [], quota = {} }) {
  const expiry = (ms) => (ms ? `until ${new Date(ms).toLocaleString()}` : "without expiry");
  const list = (lines) => lines.filter(Boolean).map((line) => h("div", {}, line));
  const cells = [
    h("b", {}, name),
    grants.map(({ role, on, machine, like }) => [
      badge("accent", [role, on, like && `like ${like}`, machine && `@${machine}`]
        .filter(Boolean).join(" ")), " ",
    ]),
    list([password && "password", ...tokens.map((t) => `token ${t.id} ${expiry(t.expires_ms)}`)]),
    list([
      quota.requests && `${integer(quota.requests)} requests/s`, quota.bytes && bytes(quota.bytes),
      quota.connections && `${integer(quota.connections)} connections`,
    ]),
  ];
  return h("tr", {}, cells.map((cell) => h("td", {}, cell.length === 0 ? "–" : cell)));
}
