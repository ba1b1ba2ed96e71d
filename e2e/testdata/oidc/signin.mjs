// Runs oidc-provider over TLS on loopback and prints its issuer. The arguments are a PEM file with a
// certificate and its key, the secret of the client "meridian", and that client's redirect URIs.
// It accepts any password, and sends email and groups only from the UserInfo endpoint.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import Provider from 'oidc-provider';

const [pemFile, secret, ...redirectURIs] = process.argv.slice(2);
const people = {
  alice: { email_verified: true, groups: ['staff', 'sre'] },
  unverified: { email_verified: false, groups: ['sre'] },
};

const pem = readFileSync(pemFile);
const server = createServer({ cert: pem, key: pem });
server.listen(0, '127.0.0.1', () => {
  const issuer = `https://127.0.0.1:${server.address().port}`;
  const handle = new Provider(issuer, {
    clients: [{
      client_id: 'meridian', client_secret: secret, redirect_uris: redirectURIs,
      grant_types: ['authorization_code', 'urn:ietf:params:oauth:grant-type:device_code'],
    }],
    pkce: { required: () => true },
    claims: { email: ['email', 'email_verified'], profile: ['groups'] },
    features: { deviceFlow: { enabled: true } },
    findAccount: (_ctx, sub) => ({
      accountId: sub, claims: () => ({ sub, email: `${sub}@example.com`, ...people[sub] }),
    }),
  }).callback();
  server.on('request', (request, response) => {
    response.setHeader('Content-Security-Policy', "style-src 'none'"); // the styles import a font from the internet
    handle(request, response);
  });
  console.log(`${issuer} is ready`);
});
