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
// accepts none of their types.
func (h *host) mayHaveKeys(r wire.LockoutRequest, user string, values map[string][]string) bool {
	otherSources := slices.Concat(values["authorizedkeyscommand"], values["trustedusercakeys"])
	files := strings.Fields(strings.Join(values["authorizedkeysfile"], " "))
	if r.LoginHome == "" || len(files) == 0 || slices.ContainsFunc(otherSources, func(source string) bool { return source != "none" }) {
		return true
	}

	algorithms := strings.Join(slices.Concat(values["pubkeyacceptedalgorithms"], values["pubkeyacceptedkeytypes"]), ",")
	tokens := strings.NewReplacer("%%", "%", "%h", r.LoginHome, "%u", user, "%U", strconv.Itoa(r.UID))
	return slices.ContainsFunc(files, func(file string) bool {
		if file = tokens.Replace(file); !path.IsAbs(file) {
			file = path.Join(r.LoginHome, file)
		}
		_, err := os.Stat(h.path(file))
		if errors.Is(err, fs.ErrNotExist) {
			return strings.ContainsAny(file, "*?[~")
		}
		return mayAcceptKey(h.path(file), algorithms)
	})
}

// mayAcceptKey is false if no key in a file fits a comma-separated list of signature algorithms.
func mayAcceptKey(file, algorithms string) bool {
	const maxSize = 1 << 20
	keys := string(usage.Head(file, maxSize))
	if keys == "" || len(keys) == maxSize || algorithms == "" || strings.ContainsAny(algorithms, "*?") {
		return true
	}

	keyTypes := strings.NewReplacer("rsa-sha2-256", "ssh-rsa", "rsa-sha2-512", "ssh-rsa", "webauthn-", "")
	accepted := strings.Split(keyTypes.Replace(algorithms), ",")
	mayFit := func(word string) bool {
		return slices.Contains(accepted, word) || strings.Contains(word, "cert-authority")
	}
	for line := range strings.Lines(keys) {
		if !strings.HasPrefix(line, "#") && slices.ContainsFunc(strings.Fields(line), mayFit) {
			return true
		}
	}
	return false
}
