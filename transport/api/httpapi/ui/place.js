// @ts-check
// The address of the view of data, #/keys?PARAMETERS. It has all that the view shows, so that it can
// be shared. Its parameters are those of GET /v1/state/COLLECTION, and:
//
//   collection       empty: the first one
//   where            as in filter.js; dates in it and in the bounds are as they were typed
//   row, row_owner   the row that is shown in full, in JSON
//   eval             the text of the box for Lua; opening the address does not run it

/** @typedef {Record<string, string | undefined>} Place undefined: the default */

const VIEW = "#/keys";

export const EQUALS = ["equal1", "equal2", "equal3", "equal4"];

/** @type {(names: string[]) => Place} */
const without = (names) => Object.fromEntries(names.map((name) => [name, undefined]));

// Changes that go back to the first page, and that also drop the range.
export const FIRST_PAGE = without(["skip", "cursor", "row", "row_owner"]);
export const WHOLE_ORDER = { ...FIRST_PAGE, ...without(["prefix", "from", "to", ...EQUALS]) };

/** @returns {Place} */
export const here = () =>
  Object.fromEntries(new URLSearchParams(location.hash.slice(VIEW.length + 1)));

export const isShown = () => location.hash.split("?")[0] === VIEW;

/**
 * queryOf returns the parameters that are not undefined.
 * @param {Place} place
 */
export function queryOf(place) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(place)) {
    if (value !== undefined) query.set(name, value);
  }
  return query;
}

/** @param {Place} changes */
export const linkTo = (changes) => `${VIEW}?${queryOf({ ...here(), ...changes })}`;

/**
 * linkToCollection returns the address of the first page of a collection.
 * @param {string} collection
 * @param {string} [owner]
 */
export const linkToCollection = (collection, owner) =>
  `${VIEW}?${queryOf({ collection, owner, eval: here().eval })}`;

/**
 * note changes the address without reading the rows again.
 * @param {Place} changes
 */
export function note(changes) {
  if (isShown()) history.replaceState(history.state, "", linkTo(changes));
}
