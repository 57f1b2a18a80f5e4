package auth

import (
	"errors"
	"net/http"
	"slices"

	"golang.org/x/oauth2"
)

// requestToken calls request with the client's credentials in the header and, if the provider
// refuses that, in the body. If both fail, it returns the OAuth error codes of both.
//
// Package oauth2 would do the same, but return only the second error. That hides the cause: the
// first attempt has used up the code, or the provider takes no credentials in the body.
func requestToken(config *oauth2.Config, request func() (*oauth2.Token, error)) (_ *oauth2.Token, codes []string, failed error) {
	for _, style := range []oauth2.AuthStyle{oauth2.AuthStyleInHeader, oauth2.AuthStyleInParams} {
		config.Endpoint.AuthStyle = style
		token, err := request()
		if err == nil {
			return token, nil, nil
		}
		failed = errors.Join(failed, err)

		refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
		if !ok || refusal.Response.StatusCode >= http.StatusInternalServerError { // an outage
			break
		}
		codes = append(codes, refusal.ErrorCode)
	}
	return nil, codes, failed
}

// deniesOffline reports whether an error code denies offline_access to the client or the user.
func deniesOffline(code string) bool {
	return slices.Contains([]string{"invalid_scope", "not_allowed"}, code)
}
