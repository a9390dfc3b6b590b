/**
 * Returns the id of the history that the message of other_history names. A proxy may drop the
 * header with it, and the error can get no member for it: the packages take an error with an
 * unknown member for that of a proxy.
 */
export declare const historyIdIn: (message: string) => string | undefined;
/** Reports whether OpenSSL has got text in place of TLS. Node's code for that is only EPROTO. */
export declare const isOfPlainText: (message: string) => boolean;
