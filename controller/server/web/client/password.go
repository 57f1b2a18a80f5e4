package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"volant/controller/report/record"
)

// NewToken describes a token to create.
type NewToken struct {
	Name  string `json:"name"`
	Scope string `json:"scope"`
}

// CreateToken logs in with a password, creates a token, and ends the session again.
func (c *Client) CreateToken(ctx context.Context, user, password string, t NewToken) (secret string, err error) {
	session := &Client{}
	session.URL = c.URL
	if session.cookies, err = session.logIn(ctx, user, password); err != nil {
		return "", err
	}
	// The answer is a redirect. If the call fails, the session expires, and nobody has its cookie.
	defer func() { _ = session.callPath(context.WithoutCancel(ctx), http.MethodPost, "/logout", nil, nil) }()

	var created struct{ Secret string }
	err = session.Do(ctx, http.MethodPost, "account/tokens", t, &created)
	return created.Secret, err
}

// RevokeToken deletes Token on the server. It also succeeds if the server already rejects it.
func (c *Client) RevokeToken(ctx context.Context) error {
	req, err := c.Server.Request(ctx, http.MethodDelete, v2+"account/current-token", "application/json", nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+c.Token)
	resp, err := record.Call(req, timeout)
	if err != nil {
		return fmt.Errorf("calling the server: %w", err)
	}
	defer resp.Body.Close() //nolint:errcheck // not read

	// A proxy's 401 says nothing about the token.
	rejected := resp.StatusCode == http.StatusUnauthorized && resp.Header.Get("WWW-Authenticate") == `Bearer realm="volant"`
	deleted := resp.StatusCode == http.StatusNoContent && fromVolant(resp)
	if !deleted && !rejected {
		return fmt.Errorf("the server responded with status %d", resp.StatusCode)
	}
	return nil
}

// logIn submits the login form, and returns the cookies of the session.
func (c *Client) logIn(ctx context.Context, user, password string) ([]*http.Cookie, error) {
	form := url.Values{"name": {user}, "password": {password}}.Encode()
	req, err := c.Server.Request(ctx, http.MethodPost, "/login", "application/x-www-form-urlencoded", strings.NewReader(form))
	if err != nil {
		return nil, err
	}
	resp, err := record.Call(req, timeout)
	if err != nil {
		return nil, fmt.Errorf("calling the server: %w", err)
	}
	defer resp.Body.Close() //nolint:errcheck // not read
	switch {
	case resp.StatusCode == http.StatusUnprocessableEntity:
		return nil, errors.New("the login was refused: the name or password is wrong, the account has no role, or there were too many attempts. With single sign-on, omit --user and paste a token")
	case resp.StatusCode != http.StatusSeeOther || len(resp.Cookies()) == 0:
		return nil, fmt.Errorf("%s/login responded with status %d instead of a session; use the URL of the server, without the path of a page", c.URL, resp.StatusCode)
	}
	return resp.Cookies(), nil
}
