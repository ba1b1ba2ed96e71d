// Messages of the node, with the times and the names that the rest of the dashboard uses.

import { read } from "./cache.js";
import { shortened, withCommands } from "./components.js";
import { capitalize, localTimes } from "./format.js";

// A word on its own, rather than a part of a path, a host name or the name of a node.
const word = /(?<![\w./@=-])[a-z0-9]{3,}(?![\w/@-]|\.\w)/g;

// The reason in the description of an override or a drill.
const quotedReason = /(?<= by [^(]{1,200}\().*(?=\) (?:since|and ends at) \d{4}-)|(?<=, by \S+(?: \S+){0,2}: ).*/s;

const minQuoted = 3; // a shorter reason could be found inside a word

// readable converts the times in a text to local time, and the IDs of locations to their names.
export function readable(text) {
  const locations = read("/v1/locations").data?.locations ?? [];
  return localTimes(text).replace(word, (id) => locations.find((l) => l.id === id)?.name ?? id);
}

// message is like readable, but keeps the commands in a text as they are, and shortens the reason that it quotes.
export function message(text, reason = text.match(quotedReason)?.[0]) {
  const at = reason?.length > minQuoted ? text.lastIndexOf(reason) : -1;
  if (at >= 0) return [message(text.slice(0, at), ""), shortened(reason), message(text.slice(at + reason.length), "")];
  return withCommands(text).map((part) => (typeof part === "string" ? readable(part) : part));
}

// sentence is like message, but begins with a capital letter.
export function sentence(text) {
  const [first, ...rest] = message(text).flat(Infinity);
  return [capitalize(first), rest];
}
