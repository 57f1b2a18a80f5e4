package auth

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"volant/internal/lazyregexp"
)

// Anyone can get an account at a provider such as Google or gitlab.com. This file has the rules
// that keep those accounts from getting a role.

// google is the issuer URL of Google.
const google = "https://accounts.google.com"

// everyone is the entry of oidc.groups that matches all users of the provider.
const everyone = "*"

// domainForm matches the entries that stand for the users of a domain, in place of a group.
var domainForm = lazyregexp.New(`^@[^@\s]+\.[^@\s]+$`)

func isDomain(entry string) bool { return domainForm.MatchString(entry) }

// mailServices are well-known domains in which anyone can get an address.
var mailServices = []string{
	"@gmail.com", "@googlemail.com", "@outlook.com", "@hotmail.com", "@live.com", "@yahoo.com", "@icloud.com", "@proton.me",
}

// CheckGroup refuses a group or domain that is public, or that no login can match. o is nil
// without a provider.
func (o *OIDC) CheckGroup(entry string) error {
	// With another claim, such as hd or email, the entries are its values.
	lacksGroups := o != nil && o.Issuer == google && cmp.Or(o.GroupsClaim, "groups") == "groups"
	switch lower := strings.ToLower(entry); {
	case slices.Contains(mailServices, lower):
		return fmt.Errorf("anyone can get an address at %s; list the users' addresses under the users of a team", lower[1:])
	case isDomain(entry) && entry != lower:
		return fmt.Errorf("write the domain %s in lowercase", entry)
	case lacksGroups && !isDomain(entry):
		return fmt.Errorf(`%q matches nobody, because Google sends no groups; write a domain as "@example.com", and list addresses under the users of a team`, entry)
	}
	return nil
}

// CheckEntry is CheckGroup for an entry of Groups. address is the server's URL, or "".
func (o *OIDC) CheckEntry(entry, address string) error {
	if entry != everyone {
		return o.CheckGroup(entry)
	}
	u, err := url.Parse(o.Issuer)
	if err != nil || u.Host == "" || isOwnProvider(u, address) { // Check reports an invalid issuer
		return nil //nolint:nilerr // see above
	}
	return fmt.Errorf(`"*" would give a role to anyone who can get an account at %s, which is not in the domain of this server's url; `+
		`replace it with a group, or with the domain of your users' email addresses, such as "@example.com"`, u.Hostname())
}

// entraTenant matches the issuer of one Entra ID tenant.
var entraTenant = lazyregexp.New(`^https://(login\.microsoftonline\.(com|us)|sts\.windows\.net)/[0-9a-f]{8}-[0-9a-f-]{27}(/|$)`)

// personalTenant is the Entra ID tenant of all personal Microsoft accounts.
const personalTenant = "9188040d-6c67-4c5b-b112-36a304b66dad"

// isOwnProvider reports whether the organization that runs the server at an address also decides
// who has an account at an issuer. An unknown issuer counts as public.
func isOwnProvider(issuer *url.URL, address string) bool {
	if text := strings.ToLower(issuer.String()); entraTenant.MatchString(text) {
		return !strings.Contains(text, personalTenant)
	}

	host := hostOf(issuer)
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsPrivate() || ip.IsLoopback()
	}
	if suffix, icann := publicsuffix.PublicSuffix(host); !icann && !strings.Contains(suffix, ".") {
		return true // such as sso.internal, which the internet cannot resolve
	}

	server, err := url.Parse(address)
	if err != nil {
		return false
	}
	ours, _ := publicsuffix.EffectiveTLDPlusOne(hostOf(server)) // "" if it has none
	theirs, _ := publicsuffix.EffectiveTLDPlusOne(host)         // likewise
	return ours != "" && ours == theirs
}

func hostOf(u *url.URL) string { return strings.TrimSuffix(strings.ToLower(u.Hostname()), ".") }

// isGoogle reports whether the provider is Google, which departs from the standard.
func (p *Provider) isGoogle() bool { return p.o.Issuer == google }

// domainOf returns the user's domain as @DOMAIN, or "" if the provider vouches for none.
func (p *Provider) domainOf(c claims) string {
	address := c.verifiedEmail()
	// A personal Google account can have a company's address, and keeps it when its owner leaves.
	// Only the accounts that the company manages have the claim hd.
	if p.isGoogle() {
		address = "@" + c.text("hd")
	}
	at := strings.LastIndex(address, "@")
	if at < 0 {
		return ""
	}
	domain := strings.ToLower(address[at:])
	if len(domain) != len(address[at:]) || !isDomain(domain) { // the Kelvin sign would become a k
		return ""
	}
	return domain
}

// verifiedEmail returns the user's email address if the provider has verified it, or "".
func (c claims) verifiedEmail() string {
	for _, set := range c { // the flag of one set says nothing about the address of another
		address, _ := set["email"].(string)
		if verified := set["email_verified"]; address != "" && (verified == true || verified == "true") {
			return address
		}
	}
	return ""
}
