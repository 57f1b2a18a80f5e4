package auth

import "testing"

func TestGoogleDomainIsThatOfAManagedAccount(t *testing.T) {
	p := &Provider{o: OIDC{Issuer: "https://accounts.google.com"}}
	account := map[string]any{"email": "ana@example.com", "email_verified": true}
	if got := p.domainOf(claims{account}); got != "" {
		t.Errorf("a personal account has the domain %q", got)
	}
	account["hd"] = "example.com"
	if got := p.domainOf(claims{account}); got != "@example.com" {
		t.Errorf("a managed account has the domain %q", got)
	}
}
