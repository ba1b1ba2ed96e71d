package certificates

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/mholt/acmez/v3/acme"

	"meridian/configs"
)

// CAAIdentity implements delegation.CAAIdentity.
func (c *Certificates) CAAIdentity(ctx context.Context, p *configs.Certificates) ([]string, string, error) {
	var known account
	_ = c.open(accountName(p.Directory, p.KeyID), &known) // after an error, the account is unknown
	if p.Directory == configs.DefaultDirectory {
		return []string{"letsencrypt.org"}, known.URL, nil
	}
	a := newAuthority(p, &c.opts)
	defer a.http.CloseIdleConnections()
	names, err := a.caaIdentities(ctx)
	if err != nil {
		return nil, "", fmt.Errorf("reading its directory: %w", err)
	}
	return names, known.URL, nil
}

// caaIdentities avoids GetDirectory, which ignores ctx while an order is waiting for the same authority.
func (a *authority) caaIdentities(ctx context.Context) ([]string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, a.Directory, http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Header.Set("User-Agent", a.UserAgent)
	response, err := a.HTTPClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %d", response.StatusCode)
	}
	var directory acme.Directory
	if err := json.NewDecoder(response.Body).Decode(&directory); err != nil {
		return nil, err
	}
	if directory.Meta == nil || len(directory.Meta.CAAIdentities) == 0 {
		return nil, errors.New("it lists no caaIdentities")
	}
	return directory.Meta.CAAIdentities, nil
}
