// The client of Tidelock, for Node, browsers and bundlers.

export { Client } from "./client.js";
export { Refused, TidelockError, Unknown } from "./errors.js";
export type {
  Args,
  CallOptions,
  ClientOptions,
  CreateOptions,
  DropOptions,
  FollowOptions,
  PageOptions,
  QueryOptions,
  ReadLevel,
  StreamOptions,
  Token,
  WatchOptions,
} from "./options.js";
export type { Change, Event, Lost, NextOptions, Stream } from "./streams.js";
