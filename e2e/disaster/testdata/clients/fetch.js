// The fetch API of Node and of browsers. Node gets the URL as its argument, and page.html as its fragment.
const url = globalThis.process?.argv[2] ?? globalThis.location.hash.slice(1);

async function send() {
  const response = await fetch(url, {
    method: "POST",
    body: "order",
    signal: AbortSignal.timeout(5000),
  });
  const body = await response.text();
  return response.ok ? `ok ${body}` : `error status ${response.status}`;
}

setInterval(async () => {
  const sent = Date.now();
  const outcome = await send().catch((error) => `error ${error} ${error.cause ?? ""}`);
  console.log(`result ${sent} ${Date.now()} ${outcome}`);
}, 1000);
