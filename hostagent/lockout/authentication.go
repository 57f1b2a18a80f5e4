package lockout

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/undo/usage"
	"volant/wire"
)

// mayAuthenticate reports whether the output of sshd -T leaves the login of a request an
// authentication method. In doubt it is true.
func (h *host) mayAuthenticate(r wire.LockoutRequest, user, settings string) bool {
	values := parseSettings(settings)
	enabled := func(option string) bool { return slices.Contains(values[option], "yes") }
	if values["pubkeyauthentication"] == nil || enabled("permitemptypasswords") {
		return true
	}

	mayUsePassword := !r.Passwordless && (r.UID != 0 || enabled("permitrootlogin"))
	mayUseKey := h.mayHaveKeys(r, user, values) && !h.lacksRevocationList(values)
	usable := map[string]bool{
		"publickey":            enabled("pubkeyauthentication") && mayUseKey,
		"password":             enabled("passwordauthentication") && mayUsePassword,
		"keyboard-interactive": enabled("kbdinteractiveauthentication") && mayUsePassword,
		"gssapi-with-mic":      enabled("gssapiauthentication"),
		"hostbased":            enabled("hostbasedauthentication"),
	}
	unusable := func(method string) bool {
		name, _, _ := strings.Cut(method, ":")
		works, known := usable[name]
		return known && !works
	}

	alternatives := strings.Fields(strings.Join(values["authenticationmethods"], " "))
	if len(alternatives) == 0 || alternatives[0] == "any" {
		alternatives = slices.Collect(maps.Keys(usable))
	} else {
		delete(usable, "keyboard-interactive") // as a second factor, it may exempt the login
	}
	return slices.ContainsFunc(alternatives, func(required string) bool {
		return !slices.ContainsFunc(strings.Split(required, ","), unusable)
	})
}

// lacksRevocationList reports whether the file of RevokedKeys is missing, which revokes every key.
func (h *host) lacksRevocationList(values map[string][]string) bool {
	files := strings.Fields(strings.Join(values["revokedkeys"], " "))
	if len(files) != 1 || !path.IsAbs(files[0]) {
		return false
	}
	_, err := os.Stat(h.path(files[0]))
	return errors.Is(err, fs.ErrNotExist)
}

// mayHaveKeys is false if sshd takes the keys of a user only from files that do not exist, or
// accepts none of them.
func (h *host) mayHaveKeys(r wire.LockoutRequest, user string, values map[string][]string) bool {
	otherSources := slices.Concat(values["authorizedkeyscommand"], values["trustedusercakeys"])
	files := strings.Fields(strings.Join(values["authorizedkeysfile"], " "))
	if r.LoginHome == "" || len(files) == 0 || slices.ContainsFunc(otherSources, func(source string) bool { return source != "none" }) {
		return true
	}

	policy := h.readKeyPolicy(r.UID, values)
	tokens := strings.NewReplacer("%%", "%", "%h", r.LoginHome, "%u", user, "%U", strconv.Itoa(r.UID))
	return slices.ContainsFunc(files, func(file string) bool {
		if file = tokens.Replace(file); !path.IsAbs(file) {
			file = path.Join(r.LoginHome, file)
		}
		_, err := os.Stat(h.path(file))
		if errors.Is(err, fs.ErrNotExist) {
			return strings.ContainsAny(file, "*?[~")
		}
		return policy.mayAcceptAny(h.path(file))
	})
}

const maxKeyFileSize = 1 << 20

// keyPolicy is what sshd requires of a login's authorized keys.
type keyPolicy struct {
	types        []string        // nil if they are unknown
	revoked      map[string]bool // in base64; a binary revocation list adds none
	needsCommand bool
}

func (h *host) readKeyPolicy(uid int, values map[string][]string) keyPolicy {
	p := keyPolicy{
		revoked:      map[string]bool{},
		needsCommand: uid == 0 && slices.Contains(values["permitrootlogin"], "forced-commands-only"),
	}

	algorithms := strings.Join(slices.Concat(values["pubkeyacceptedalgorithms"], values["pubkeyacceptedkeytypes"]), ",")
	if algorithms != "" && !strings.ContainsAny(algorithms, "*?") {
		keyTypes := strings.NewReplacer("rsa-sha2-256", "ssh-rsa", "rsa-sha2-512", "ssh-rsa", "webauthn-", "")
		p.types = strings.Split(keyTypes.Replace(algorithms), ",")
	}

	for _, file := range values["revokedkeys"] {
		for line := range strings.Lines(string(usage.Head(h.path(file), maxKeyFileSize))) {
			words := strings.Fields(line)
			if len(words) > 1 && !strings.HasPrefix(words[0], "#") {
				p.revoked[words[1]] = true
			}
		}
	}
	return p
}

// mayAcceptAny is false if no key in a file fits the policy.
func (p keyPolicy) mayAcceptAny(file string) bool {
	keys := string(usage.Head(file, maxKeyFileSize))
	if keys == "" || len(keys) == maxKeyFileSize {
		return true
	}
	return slices.ContainsFunc(strings.Split(keys, "\n"), p.mayAccept)
}

// mayAccept is false if a line of authorized_keys has no key that fits the policy.
func (p keyPolicy) mayAccept(line string) bool {
	words := strings.Fields(line)
	if len(words) == 0 || strings.HasPrefix(words[0], "#") {
		return false
	}
	if strings.Contains(line, "cert-authority") {
		return true // the certificate has the type and the command
	}

	hasType := p.types == nil || slices.ContainsFunc(words, func(word string) bool { return slices.Contains(p.types, word) })
	isRevoked := slices.ContainsFunc(words, func(word string) bool { return p.revoked[word] })
	lacksCommand := p.needsCommand && !strings.Contains(strings.ToLower(line), `command="`)
	return hasType && !isRevoked && !lacksCommand
}
