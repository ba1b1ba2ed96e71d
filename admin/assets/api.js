// Client for the admin API. Requests use the session of this page.

// signIn holds the session's token after single sign-on.
export const signIn = { token: null };

// sessionHeaders returns that token, or the secret that complements the cookie of another login.
export function sessionHeaders() {
  if (signIn.token) return { Authorization: `Bearer ${signIn.token}` };
  const secret = document.querySelector("meta[name=csrf]")?.content;
  return secret ? { "Meridian-Csrf": secret } : {};
}

// download saves a response as a file.
export async function download(url, name) {
  const response = await fetch(url, { headers: sessionHeaders() });
  if (!response.ok) throw new APIError(response.status, (await response.json()).detail);
  const href = URL.createObjectURL(await response.blob());
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

// APIError is an error response. Its status is 0 if there was no response at all.
export class APIError extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

// connection is the state of the connection to the node.
export const connection = {
  lastResponse: 0, // time of the last response
  error: null, // why the node is not responding; null if it is
  sessionEnded: false,
};

async function request(path, timeoutSeconds, options) {
  const started = Date.now();
  let response, body;
  try {
    const headers = { ...options?.headers, ...sessionHeaders() };
    response = await fetch(path, { signal: AbortSignal.timeout(1000 * timeoutSeconds), ...options, headers });
    body = response.headers.get("Content-Type")?.includes("json") ? await response.json() : {};
  } catch (err) {
    const cause = err.name === "TimeoutError" ? `the request timed out after ${timeoutSeconds} s` : "the connection failed";
    if (connection.lastResponse < started) connection.error = cause; // otherwise only this request was slow
    throw new APIError(0, `no response, because ${cause}`);
  }
  Object.assign(connection, { lastResponse: Date.now(), error: null, sessionEnded: response.status === 401 });
  if (!response.ok) throw new APIError(response.status, body.detail ?? `the request failed with status ${response.status}`);
  return { body, location: response.headers.get("Location") };
}

// refusals holds the errors of paths that the session may not read. They are not polled
// again, because every attempt would be written to the audit log.
const refusals = new Map();

export async function get(path, timeoutSeconds = 5) {
  if (refusals.has(path)) throw refusals.get(path);
  try {
    return (await request(path, timeoutSeconds)).body;
  } catch (err) {
    if (err.status === 403) refusals.set(path, err);
    throw err;
  }
}

// optional resolves to null if the object does not exist, or this node lacks the role for the request.
export async function optional(promise) {
  try {
    return await promise;
  } catch (err) {
    if (err instanceof APIError && [404, 501].includes(err.status)) return null;
    throw err;
  }
}

// send makes a request with a body, which may wait for other nodes. It returns the
// response body, and the URL at which the progress of a change can be polled.
export function send(method, path, body) {
  return request(path, 20, {
    method,
    headers: { "Content-Type": "application/json", "Idempotency-Key": randomKey() },
    body: JSON.stringify(body),
  });
}

// post is send for requests that change nothing.
export async function post(path, body) {
  return (await send("POST", path, body)).body;
}

function randomKey() {
  return [...crypto.getRandomValues(new Uint8Array(16))].map((b) => b.toString(16).padStart(2, "0")).join("");
}

export const path = (...parts) => "/v1/" + parts.map(encodeURIComponent).join("/");
