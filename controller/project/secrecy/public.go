package secrecy

import (
	"strings"

	"volant/internal/lazyregexp"
)

const programs = `(?:/\w+/\S+|(?:ba|da|z)?sh|curl|wget|nc|rm|dd|id|cat|cp|mv|tee|echo|touch|chmod|chown|sudo|reboot|shutdown|poweroff|halt|kill|whoami|eval|perl|python3?)`

var (
	// Code matches a substitution, an operator with a command, a command with an option or a path,
	// and an option.
	Code = lazyregexp.New("(?:\\$\\(|`) *[a-z/.][\\w/.-]*(?:[ $][^)`]*)?[)`]" +
		`|(?:[;|]|&&) *[a-z/.][a-z\d_/.-]+ +\S|[;|&] *` + programs + `(?:$|[\s;|&'"$<>])|^` + programs + ` \S` +
		`|\s(?:--?[a-zA-Z]|[<>]* ?/[a-z]|https?://)|^--[a-z][a-z-]+(?:=|$)`)
	// Path matches a path. Base64 may begin with a slash too, but has capitals.
	Path = lazyregexp.New(`^(?:~|\.\.?)?/(?:[a-z\d_.-]*|[a-z_.][a-z\d_.-]+/\S*)$`)
	// URL matches an address.
	URL = lazyregexp.New(`^[a-z][a-z\d+]*://\S+$`)
	// PublicKey matches a public key of SSH.
	PublicKey = lazyregexp.New(`(?:ssh-|ecdsa-|sk-)[\w@.-]+ AAAA[\w+/=]+(?: [\w@.-]+)?`)
	// PublicPEM matches the start of a public key or a certificate.
	PublicPEM = lazyregexp.New(`-----BEGIN [A-Z ]*(?:PUBLIC KEY|CERTIFICATE)`)
)

// IsPublic reports whether a value is one that an approver must see under any name.
func IsPublic(text string) bool {
	return switches[strings.ToLower(text)] || Path.MatchString(text) || URL.MatchString(text) || PublicKey.MatchString(text) ||
		(PublicPEM.MatchString(text) && !strings.Contains(text, "PRIVATE KEY"))
}
