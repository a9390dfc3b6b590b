// The only decisions by the wording of a message, where no code says the same.

/**
 * Returns the id of the history that the message of other_history names. A proxy may drop the
 * header with it, and the error can get no member for it: the packages take an error with an
 * unknown member for that of a proxy.
 */
export const historyIdIn = (message: string): string | undefined =>
  /the node has history ([0-9a-f]{16})/.exec(message)?.[1];

/** Reports whether OpenSSL has got text in place of TLS. Node's code for that is only EPROTO. */
export const isOfPlainText = (message: string): boolean => message.includes("wrong version number");
