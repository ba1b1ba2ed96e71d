// Calls of the admin API, with the session of this page.

const csrf = document.querySelector("meta[name=csrf]")?.content;

// Fault is an answer that is an error, or no answer: status is 0.
export class Fault extends Error {
  constructor(status, text) {
    super(text);
    this.status = status;
  }
}

// line is the state of the connection to the node. Set changed to be notified of changes.
export const line = {
  answered: null, // when the node answered last
  lost: null, // why it does not answer; null: it does
  ended: false, // the session is over
  changed: () => {},
};

function note(state) {
  const before = [line.lost, line.ended].join();
  Object.assign(line, state);
  if (before !== [line.lost, line.ended].join()) line.changed();
}

async function call(path, patience, options) {
  const began = Date.now();
  let answer, body;
  try {
    answer = await fetch(path, { signal: AbortSignal.timeout(1000 * patience), ...options });
    body = answer.headers.get("Content-Type")?.includes("json") ? await answer.json() : {};
  } catch (err) {
    const why = err.name === "TimeoutError" ? `it took more than ${patience} s` : "it cannot be reached";
    if (!(line.answered >= began)) note({ lost: why }); // otherwise only this call was too slow
    throw new Fault(0, `no answer: ${why}`);
  }
  note({ answered: new Date(), lost: null, ended: answer.status === 401 });
  if (!answer.ok) throw new Fault(answer.status, body.detail ?? `refused with status ${answer.status}`);
  return { body, location: answer.headers.get("Location") };
}

// get reads something.
export async function get(path) {
  return (await call(path, 5)).body;
}

// ifThere reads something that this node, or an older one, may not have: null then.
export async function ifThere(promise) {
  try {
    return await promise;
  } catch (err) {
    if (err instanceof Fault && [404, 405, 501].includes(err.status)) return null;
    throw err;
  }
}

// send makes a call with a body, which may wait for other nodes. It returns the
// answer and the address at which it can be followed.
export function send(method, path, body) {
  return call(path, 20, {
    method,
    headers: { "Content-Type": "application/json", "Idempotency-Key": unique(), ...(csrf && { "Meridian-Csrf": csrf }) },
    body: JSON.stringify(body),
  });
}

// ask is send for calls that change nothing.
export async function ask(path, body) {
  return (await send("POST", path, body)).body;
}

function unique() {
  return [...crypto.getRandomValues(new Uint8Array(16))].map((b) => b.toString(16).padStart(2, "0")).join("");
}

export const path = (...parts) => "/v1/" + parts.map(encodeURIComponent).join("/");
