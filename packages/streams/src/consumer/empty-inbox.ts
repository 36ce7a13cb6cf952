/**
 * The result of taking an item from an empty inbox. It is a symbol because an item may have any
 * value, even `undefined`.
 */
export const emptyInbox: unique symbol = Symbol("emptyInbox");
