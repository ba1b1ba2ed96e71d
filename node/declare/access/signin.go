package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"golang.org/x/oauth2"

	"meridian/admin/api"
	"meridian/configs"
)

const (
	personPrefix = "user:"
	deviceGrant  = "urn:ietf:params:oauth:grant-type:device_code"
)

// BeginLogin starts a sign-in. The caller must have checked the redirect URI.
func (s *Service) BeginLogin(ctx context.Context, r api.LoginRequest) (out api.LoginPrompt, err error) {
	// A fresh discovery document shows that the provider works, before the browser is sent there.
	err = s.withClient(ctx, r.RedirectURI, 0, func(ctx context.Context, c *oauthClient) error {
		if r.RedirectURI != "" {
			out.Verifier = oauth2.GenerateVerifier()
			out.URL = c.AuthCodeURL(digest("state", out.Verifier),
				oauth2.S256ChallengeOption(out.Verifier), oauth2.SetAuthURLParam("nonce", digest("nonce", out.Verifier)))
			return nil
		}
		device, err := c.authorizeDevice(ctx)
		if err != nil {
			return c.callError(err)
		}
		const defaultInterval = 5 // RFC 8628 §3.2
		out = api.LoginPrompt{
			URL: cmp.Or(device.VerificationURIComplete, device.VerificationURI), UserCode: device.UserCode,
			Interval: int(cmp.Or(device.Interval, defaultInterval)), Verifier: device.DeviceCode,
		}
		return nil
	})
	return out, err
}

// FinishLogin redeems a grant at the provider, and creates a session for a person at the address remote.
func (s *Service) FinishLogin(ctx context.Context, g api.LoginGrant, remote string) (out api.Login, err error) {
	v := session{id: sessionID(g.Verifier), Remote: remote}
	if err := s.checkUnused(v.id); err != nil {
		return out, err
	}
	err = s.withClient(ctx, g.RedirectURI, time.Minute, func(ctx context.Context, c *oauthClient) (err error) {
		var tokens *oauth2.Token
		if g.RedirectURI == "" {
			tokens, err = c.pollDevice(ctx, g.Verifier, &out)
		} else {
			tokens, err = c.redeemCode(ctx, g)
		}
		if err != nil || out.Pending {
			return err
		}
		c.accepted = true
		if v.identity, err = s.identifyPerson(ctx, c, g, tokens); err == nil {
			out, err = s.begin(ctx, c.signIn, v)
		}
		return err
	})
	return out, err
}

func (c *oauthClient) redeemCode(ctx context.Context, g api.LoginGrant) (*oauth2.Token, error) {
	response, _ := url.ParseQuery(g.Response) // a malformed parameter counts as missing
	switch {
	case response.Get("state") != digest("state", g.Verifier):
		return nil, refuse("the state in the provider's response does not belong to this sign-in; sign in again")
	case response.Has("iss") && !configs.SameIssuer(response.Get("iss"), c.signIn.Issuer): // RFC 9207
		return nil, refuse("the response has the issuer %.200q instead of %s", response.Get("iss"), c.signIn.Issuer)
	case response.Has("error"):
		return nil, providerRefusal(response.Get("error"), response.Get("error_description"))
	}
	tokens, err := c.Exchange(ctx, response.Get("code"), oauth2.VerifierOption(g.Verifier))
	if err != nil {
		return nil, c.callError(err)
	}
	return tokens, nil
}

// pollDevice asks once, unlike Config.DeviceAccessToken, so that the client does the waiting.
func (c *oauthClient) pollDevice(ctx context.Context, deviceCode string, out *api.Login) (*oauth2.Token, error) {
	tokens, err := c.Exchange(ctx, "",
		oauth2.SetAuthURLParam("grant_type", deviceGrant), oauth2.SetAuthURLParam("device_code", deviceCode))
	if response, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		out.SlowDown = response.ErrorCode == "slow_down"
		out.Pending = out.SlowDown || response.ErrorCode == "authorization_pending"
	}
	if err != nil && !out.Pending {
		return nil, c.callError(err)
	}
	return tokens, nil
}

// identifyPerson validates the ID token (OpenID Connect Core §3.1.3.7), and applies the rules.
func (s *Service) identifyPerson(ctx context.Context, c *oauthClient, g api.LoginGrant, tokens *oauth2.Token) (identity, error) {
	text, _ := tokens.Extra("id_token").(string)
	if text == "" {
		return identity{}, refuse("the provider has sent no ID token; allow the client to use the scope openid")
	}
	t, err := s.verify(ctx, &c.signIn.IdentityProvider, c.ClientID, text)
	switch {
	case err != nil:
		return identity{}, err
	case t.Claim("azp") != nil && single(t.Claim("azp")) != c.ClientID:
		return identity{}, refuse("the ID token was issued to the client %.200q instead of %q",
			single(t.Claim("azp")), c.ClientID)
	case g.RedirectURI != "" && single(t.Claim("nonce")) != digest("nonce", g.Verifier):
		return identity{}, refuse("the nonce in the ID token does not belong to this sign-in; sign in again")
	}
	claims, incomplete := c.completeClaims(ctx, tokens.AccessToken, t.Claims())
	who, err := identify(&c.signIn.IdentityProvider, personPrefix, claims)
	who.warning = who.skippedRules(c.signIn.Rules, claims)
	switch {
	case incomplete == nil:
	case err != nil:
		err = refuse("%v. The provider's UserInfo endpoint could not be used: %v", err, incomplete)
	case who.warning != "":
		err = providerError(fmt.Errorf("the role depends on claims from its UserInfo endpoint, but %w", incomplete))
	}
	return who, err
}
