// Runs oidc-provider on loopback and prints its issuer. The client "shop" gets JWT access
// tokens for any resource. Those of the client "brief" expire after one second.
// POST /rotate adds a new signing key, and keeps only the previous one beside it.
import { generateKeyPairSync } from 'node:crypto';
import { createServer } from 'node:http';
import Provider from 'oidc-provider';

let keys = [];
let issuer;
let handle;

function rotate() {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048, privateKeyEncoding: { format: 'jwk' } });
  keys = [privateKey, ...keys].slice(0, 2);
  handle = new Provider(issuer, {
    jwks: { keys },
    clients: ['shop', 'brief'].map((id) => ({
      client_id: id, client_secret: 'test', token_endpoint_auth_method: 'client_secret_post',
      grant_types: ['client_credentials'], redirect_uris: [], response_types: [],
    })),
    ttl: { ClientCredentials: (_ctx, _token, client) => (client.clientId === 'brief' ? 1 : 3600) },
    features: {
      devInteractions: { enabled: false },
      clientCredentials: { enabled: true },
      resourceIndicators: {
        getResourceServerInfo: (_ctx, audience) => ({ audience, scope: 'read write', accessTokenFormat: 'jwt' }),
      },
    },
  }).callback();
}

const server = createServer((request, response) => {
  if (request.url === '/rotate') {
    rotate();
    response.end('{}');
  } else {
    handle(request, response);
  }
});
server.listen(0, '127.0.0.1', () => {
  issuer = `http://127.0.0.1:${server.address().port}`;
  rotate();
  console.log(`${issuer} is ready`);
});
