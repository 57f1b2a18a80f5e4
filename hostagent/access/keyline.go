package access

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"strings"
	"time"
)

// keyLine is one key of a file of authorized keys.
type keyLine struct {
	fingerprint string // as ssh-keygen -l prints it
	authority   bool   // it only signs certificates
	expires     time.Time
}

// parseKey parses a line of authorized keys: options, key type, key and comment. The options and the comment
// may be absent.
func parseKey(line string) (k keyLine, ok bool) {
	if k.fingerprint = fingerprint(line); k.fingerprint != "" {
		return k, true
	}
	options, rest := cutOptions(line)
	if k.fingerprint = fingerprint(rest); k.fingerprint == "" {
		return k, false
	}
	for _, o := range options {
		name, value, _ := strings.Cut(o, "=")
		switch strings.ToLower(name) {
		case "cert-authority":
			k.authority = true
		case "expiry-time":
			if t := expiry(strings.Trim(value, `"`)); k.expires.IsZero() || t.Before(k.expires) {
				k.expires = t
			}
		}
	}
	return k, true
}

// fingerprint returns the fingerprint of the key at the start of text, or "" if there is none.
func fingerprint(text string) string {
	f := strings.Fields(text)
	if len(f) < 2 {
		return ""
	}
	blob, err := base64.StdEncoding.DecodeString(f[1])
	if err != nil || len(blob) < 4 {
		return ""
	}
	// A key begins with its own kind, so an option is never taken for one.
	n := int(binary.BigEndian.Uint32(blob))
	if n != len(f[0]) || len(blob) < 4+n || string(blob[4:4+n]) != f[0] {
		return ""
	}
	sum := sha256.Sum256(blob)
	return "SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:])
}

// cutOptions splits a line after its options. These are separated by commas and may contain
// anything in quotes.
func cutOptions(line string) (options []string, rest string) {
	begin, quoted := 0, false
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && i+1 < len(line) && line[i+1] == '"':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == ',':
			options, begin = append(options, line[begin:i]), i+1
		case c == ' ' || c == '\t':
			return append(options, line[begin:i]), line[i:]
		}
	}
	return nil, ""
}

// expiry reads an expiry-time. What cannot be read counts as expired, as for sshd.
func expiry(text string) time.Time {
	zone := time.Local
	for _, suffix := range []string{"Z", "UTC"} {
		if rest, ok := strings.CutSuffix(strings.ToUpper(text), suffix); ok {
			text, zone = rest, time.UTC
		}
	}
	for _, layout := range []string{"20060102", "200601021504", "20060102150405"} {
		if t, err := time.ParseInLocation(layout, text, zone); err == nil && len(text) == len(layout) {
			return t
		}
	}
	return time.Unix(0, 0)
}

// KeyOf is the fingerprint of the key that logged in, taken from sshd's SSH_USER_AUTH; ""
// where the login was not by a plain key.
func KeyOf(authInfo string) string {
	for line := range strings.Lines(authInfo) {
		if key, ok := strings.CutPrefix(line, "publickey "); ok {
			return fingerprint(key)
		}
	}
	return ""
}
